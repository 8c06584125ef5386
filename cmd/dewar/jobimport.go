package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/aurora/move"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/scheduler/cron"
	"github.com/dewarhq/dewar/task"
)

// importing is one run of dewar job import.
type importing struct {
	*app
	move.Mover
	from, login, dir, zone, hosts string
	adopt                         bool
	role                          string // the last whose quota was imported
}

func (a *app) jobImportCommand(f *schedulerFlags) *cobra.Command {
	im := &importing{app: a}
	c := &cobra.Command{
		Use:   "import --from URL [KEY…]",
		Short: "Write files for the jobs that Aurora runs, and take them over",
		Long: `Import reads all jobs of Aurora's scheduler, or those that are named, and writes
ROLE/ENVIRONMENT/NAME.yaml for each, and ROLE/quota.sh. A job's file that is there already
is kept, so that you can change it.

With --adopt each service and each schedule is created here as its file says, and ended
there. An instance ends there when it has run here for the watch of update_config, and
sla_policy allows it. If the command is interrupted, repeat it.`,
		RunE: func(c *cobra.Command, args []string) (err error) {
			if err := im.prepare(); err != nil {
				return misuse(err)
			}
			if im.To, err = a.client(f); err != nil {
				return err
			}
			ctx, stop := (&waiting{}).context(c.Context())
			defer stop()
			return im.all(ctx, args)
		},
	}
	flags := c.Flags()
	flags.StringVar(&im.from, "from", "", "`URL` of Aurora's scheduler, as http://HOST:8081")
	flags.StringVar(&im.login, "login-file", "", "`FILE` with USER:PASSWORD for Aurora")
	flags.StringVar(&im.dir, "dir", ".", "the `DIRECTORY` of the files")
	flags.StringVar(&im.zone, "cron-timezone", "", "the `ZONE` that is Aurora's -cron_timezone; default: UTC")
	flags.BoolVar(&im.adopt, "adopt", false, "create the jobs here, and end them there")
	flags.IntVar(&im.AtOnce, "at-once", 1, "so many instances of a job may run in both places")
	flags.StringVar(&im.hosts, "coordinators", "", "`HOST:PORT,…` of the coordinators of sla_policy that may be asked")
	return c
}

func (im *importing) prepare() error {
	at, err := url.Parse(im.from)
	if err != nil || at.Host == "" || at.User != nil || at.Scheme != "http" && at.Scheme != "https" {
		return errors.New("say where Aurora's scheduler is, as --from http://HOST:8081; a password goes into --login-file")
	}
	if im.AtOnce < 1 {
		return fmt.Errorf("--at-once %d: it must be at least 1", im.AtOnce)
	}
	im.From, im.Note, im.AtOnce = &move.Source{URL: at}, im.note, min(im.AtOnce, task.MostInstances)
	im.Coordinators = strings.Split(im.hosts, ",")
	if im.login != "" {
		text, err := os.ReadFile(im.login)
		if err != nil {
			return fmt.Errorf("read the login: %w", err)
		}
		im.From.Login = strings.TrimSpace(string(text))
	}
	_, err = cron.Zone(im.zone)
	return err
}

// all imports the named jobs. One that fails does not hold up the others.
func (im *importing) all(ctx context.Context, args []string) error {
	jobs, err := im.named(ctx, args)
	if err != nil {
		return err
	}
	var errs []error
	for _, j := range jobs {
		err := answered(im.job(ctx, j))
		if _, is := errors.AsType[move.Stuck](err); is {
			err = &exitError{exitFailed, err}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("job %s: %w", j.Key, err))
		}
		if ctx.Err() != nil {
			return errors.Join(append(errs, errors.New("the same command goes on from here"))...)
		}
	}
	return errors.Join(errs...)
}

// named returns the jobs of Aurora that the arguments name; all, if there are none.
func (im *importing) named(ctx context.Context, args []string) (named []*move.Job, err error) {
	all, err := im.From.Jobs(ctx)
	if err != nil || len(args) == 0 {
		return all, err
	}
	for _, arg := range args {
		want, err := parseJob(arg)
		if err != nil || want.instances != nil {
			return nil, misuse(fmt.Errorf("%s is no whole job: write ROLE/ENVIRONMENT/NAME", task.Quote(arg)))
		}
		found := false
		for _, j := range all {
			if is, _ := filepath.Match(want.pattern, j.Key.String()); is && (want.cluster == "" || want.cluster == j.Cluster) {
				if found = true; !slices.Contains(named, j) {
					named = append(named, j)
				}
			}
		}
		if written, _ := filepath.Glob(filepath.Join(im.dir, want.pattern+".yaml")); !found && (written == nil || !im.adopt) {
			return nil, misuse(fmt.Errorf("there is no job %s in Aurora", task.Quote(arg)))
		} else if !found {
			im.note("nothing of %s is left in Aurora", arg)
		}
	}
	return named, nil
}

func (im *importing) job(ctx context.Context, j *move.Job) error {
	key := j.Key.String()
	if !fs.ValidPath(key) || strings.Count(key, "/") != 2 {
		return move.Stuck("its key cannot be the name of a file")
	}
	if err := im.From.Complete(ctx, j); err != nil {
		return err
	}
	name := filepath.Join(im.dir, key+".yaml")
	if err := im.write(name, j); err != nil {
		return err
	}
	if err := im.quota(ctx, j.Key.Role); err != nil {
		return fmt.Errorf("import the quota of its role: %w", err)
	}
	if !im.adopt {
		if j.Unsettled != "" {
			im.note("job %s cannot be adopted yet: %s", key, j.Unsettled)
		}
		_, err := im.jobsOf(name, []string{key}, nil)
		return err
	}
	if !j.TaskConfig.IsService && j.CronSchedule == "" {
		return im.print("job %s: left to finish in Aurora, because it would begin anew here\n", key)
	}
	entries, err := im.boundJobsOf(ctx, name, []string{key}, nil)
	if err == nil {
		err = im.Adopt(ctx, j, entries[0].Job)
	}
	if err != nil {
		return err
	}
	return im.print("job %s: adopted\n", key)
}

// write writes a job's file, unless it is there. Only its owner may read it: commands have passwords.
func (im *importing) write(name string, j *move.Job) error {
	switch old, err := os.ReadFile(name); {
	case err == nil && strings.Contains(string(old), j.Mark()):
		return im.print("job %s: %s is kept\n", j.Key, name)
	case err == nil:
		return move.Stuck(name + " was not written for the job as it is in Aurora now: move it away, and repeat this")
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	text, err := j.File(im.zone)
	if err != nil {
		return move.Stuck(err.Error())
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	if err := safefile.Replace(name, []byte(text), 0o600, false); err != nil {
		return err
	}
	return im.print("job %s: %s is written\n", j.Key, name)
}

func (im *importing) quota(ctx context.Context, role string) error {
	if role == im.role {
		return nil
	}
	q, err := im.From.Quota(ctx, role)
	if err == nil && q != (task.Resources{}) {
		line := fmt.Sprintf("dewar quota set %s --cpu %v --ram %s --disk %s", quoted(role), q.CPU, q.RAM, q.Disk)
		if q.GPU > 0 {
			line += fmt.Sprint(" --gpu ", q.GPU)
		}
		if err = safefile.Replace(filepath.Join(im.dir, role, "quota.sh"), []byte(line+"\n"), 0o644, false); err == nil && im.adopt {
			err = im.AdoptQuota(ctx, role, q)
		}
	}
	if err == nil {
		im.role = role
	}
	return err
}
