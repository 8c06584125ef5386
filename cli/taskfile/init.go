package taskfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
)

// The files of "dewar init" require only bash, which every task does.
const (
	starterTask = `# A task is a group of processes on one host.
name: hello
processes:
  - name: prepare # runs once
    cmdline: echo Hello >greeting.txt

  - name: greet
    after: [prepare]
    restart: always
    # Replace this with your server. {{ports.http}} is a free port for it.
    cmdline: while true; do echo "$(cat greeting.txt) on port {{ports.http}}"; sleep 5; done
    logger: {mode: rotate, rotate: {log_size: 10MB, backups: 3}}
    # checks: [{role: readiness, http: {port: http, path: /}}]
`
	starterJob = `# A job runs instances of a task on a cluster. Its key is ROLE/ENVIRONMENT/NAME.
jobs:
  - name: hello
    role: www # the user that runs the task, except in "dewar local"
    environment: dev
    service: true # without this, it is a batch job that runs once
    instances: 2
    shutdown_delay: 6s # keep serving until clients have noticed that an instance is leaving
    update_config:
      watch: 5s # how long each new instance must stay ready in an update
      # overlap: true # keep each old task until the new one has passed its watch; requires capacity for both
    task:
      resources: {cpu: 0.1, ram: 64MB}
      processes:
        - name: greet
          # Replace this with your server. {{ports.http}} is a free port for it.
          cmdline: while true; do echo "Hello from instance {{task.instance}} on port {{ports.http}}"; sleep 5; done
          logger: {mode: rotate, rotate: {log_size: 10MB, backups: 3}}
          # With this check and shutdown_delay, a server is replaced without failing requests.
          # checks: [{role: readiness, http: {port: http, path: /}}]
`
)

// NewInitCommand returns "dewar init".
func NewInitCommand(streams *cmdio.IOStreams) *cobra.Command {
	var job bool
	cmd := &cobra.Command{
		Use:     "init [FILE]",
		Short:   "Write a task or job file to start from",
		Long:    "Write a short, commented file that runs as it is. The default FILE is task.yaml, or\njob.yaml with --job. An existing file is never overwritten.",
		Example: "  dewar init\n  dewar init --job web.yaml",
		Args:    cmdutil.RangeArgs(0, 1, "[FILE]"),
		RunE: func(_ *cobra.Command, args []string) error {
			path, content, next := "task.yaml", starterTask, `run "dewar run %s" to try it, or "dewar deploy %[2]s" to keep it running`
			if job {
				path, content, next = "job.yaml", starterJob, `start a cluster with "dewar local", and run "dewar job run %s" in another shell`
			}
			path = cmp.Or(cmdutil.OptionalArg(args, 0), path)
			if err := writeNewFile(path, content); err != nil {
				return err
			}
			return streams.Printf("wrote %s; "+next+"\n", path, text.ShellQuote(path))
		},
	}
	cmd.Flags().BoolVar(&job, "job", false, "write a job for a cluster instead of a task for this host")
	return cmd
}

func writeNewFile(path, content string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if errors.Is(err, fs.ErrExist) {
		return cmdio.ConflictError(fmt.Errorf("%s already exists; specify another FILE", path))
	}
	if err != nil {
		return cmdio.UsageError(err)
	}
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
