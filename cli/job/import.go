package job

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/job/migrate"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

type importOptions struct {
	streams *cmdio.IOStreams
	client  jobutil.ClientFunc
	loader  *jobutil.JobLoader

	keys         []string // empty means all jobs
	from         string   // URL of Aurora's scheduler
	loginFile    string
	dir          string
	timezone     string
	adopt        bool
	maxOverlap   int
	coordinators string // comma-separated
}

func newImportCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &importOptions{streams: streams, client: newClient, loader: loader}
	cmd := &cobra.Command{
		Use:   "import --from URL [KEY...]",
		Short: "Import jobs from an Aurora scheduler",
		Long: `Read all jobs from an Aurora scheduler, or only the named ones, and write
ROLE/ENVIRONMENT/NAME.yaml for each job and ROLE/quota.sh for each role. An existing job
file is kept, so you can edit it.

With --adopt, each service and cron job is also created in Dewar from its file and removed
from Aurora. An instance is killed in Aurora once its replacement has run for the watch
period of update_config and the sla_policy allows it. If the command is interrupted, run
it again to continue.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			return runImport(cmd.Context(), opts)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.from, "from", "", "read jobs from the Aurora scheduler at `URL`, such as http://HOST:8081")
	flags.StringVar(&opts.loginFile, "login-file", "", "read USER:PASSWORD for Aurora from `FILE`")
	flags.StringVar(&opts.dir, "dir", ".", "write the files to `DIR`")
	flags.StringVar(&opts.timezone, "cron-timezone", "", "interpret cron schedules in `ZONE`, the value of Aurora's -cron_timezone (default: UTC)")
	flags.BoolVar(&opts.adopt, "adopt", false, "move the jobs from Aurora to Dewar")
	flags.IntVar(&opts.maxOverlap, "max-overlap", 1, "run at most `N` instances of a job under both schedulers at a time")
	flags.StringVar(&opts.coordinators, "coordinators", "", "allow calls to the sla_policy coordinators at `ADDRS`, a comma-separated list of HOST:PORT")
	return cmd
}

// runImport imports the selected jobs. A job that fails does not keep the others from being
// imported.
func runImport(ctx context.Context, opts *importOptions) error {
	migrator, err := newMigrator(opts)
	if err != nil {
		return cmdio.UsageError(err)
	}
	if migrator.To, err = opts.client(); err != nil {
		return err
	}
	ctx, stop := jobutil.NotifyInterrupt(ctx)
	defer stop()
	im := &importer{importOptions: opts, migrator: migrator}
	selected, err := im.selectJobs(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, job := range selected {
		err := jobutil.WithExitCode(im.importJob(ctx, job))
		if _, blocked := errors.AsType[migrate.BlockedError](err); blocked {
			errs = append(errs, jobutil.FailureErrorf("job %s: %w", job.Key, err))
		} else if err != nil {
			errs = append(errs, fmt.Errorf("job %s: %w", job.Key, err))
		}
		if ctx.Err() != nil {
			errs = append(errs, errors.New("interrupted; run the same command again to continue"))
			break
		}
	}
	return errors.Join(errs...)
}

// newMigrator validates opts and returns a migrator that has no client for Dewar yet.
func newMigrator(opts *importOptions) (*migrate.Migrator, error) {
	from, err := url.Parse(opts.from)
	if err != nil || from.Host == "" || from.User != nil || from.Scheme != "http" && from.Scheme != "https" {
		return nil, errors.New("--from must be the URL of the Aurora scheduler (example: http://HOST:8081); put credentials in --login-file")
	}
	if opts.maxOverlap < 1 {
		return nil, errors.New("--max-overlap must be at least 1")
	}
	source := &migrate.Source{URL: from}
	if opts.loginFile != "" {
		login, err := safefile.ReadText(opts.loginFile)
		if err != nil {
			return nil, fmt.Errorf("read login file: %w", err)
		}
		source.Login = strings.TrimSpace(login)
	}
	if _, err := cron.Zone(opts.timezone); err != nil {
		return nil, err
	}
	return &migrate.Migrator{
		From:         source,
		MaxOverlap:   min(opts.maxOverlap, task.MaxInstances),
		Coordinators: strings.Split(opts.coordinators, ","),
		Logf:         opts.streams.Logf,
	}, nil
}
