package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

type backupOptions struct {
	streams *cmdio.IOStreams
	client  jobutil.ClientFunc
	path    string
}

func newBackupCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &backupOptions{streams: streams, client: newClient}
	return &cobra.Command{
		Use:   "backup [FILE]",
		Short: "Back up the scheduler's state",
		Long:  "Write the scheduler's entire state as JSON lines to FILE, or to stdout. The time of its last entry is printed on a terminal, and also if the node has no leader, because it may then lack the last changes.",
		Args:  cmdutil.RangeArgs(0, 1, "at most one FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				opts.path = args[0]
				if opts.path == "" {
					return jobutil.UsageErrorf("FILE must not be empty")
				}
			}
			return runBackup(cmd.Context(), opts)
		},
	}
}

func runBackup(ctx context.Context, opts *backupOptions) error {
	c, err := opts.client()
	if err != nil {
		return err
	}
	if opts.path == "" || isFile(opts.streams.Out, opts.path) {
		summary, err := downloadBackup(ctx, c, opts.streams.Out)
		if err == nil && needsSummary(ctx, c, opts.streams.Redirect(opts.streams.ErrOut, opts.streams.ErrOut)) {
			opts.streams.Logf("wrote %s", summary)
		}
		return err
	}
	summary, err := saveBackup(ctx, c, opts.path)
	if err != nil || !needsSummary(ctx, c, opts.streams) {
		return err
	}
	return opts.streams.Printf("wrote %s: %s\n", task.Quote(opts.path), summary)
}

// isFile reports whether w writes to the file at path.
func isFile(w io.Writer, path string) bool {
	f, _ := w.(*os.File)
	open, openErr := f.Stat() // fails if f is nil
	named, err := os.Stat(path)
	return openErr == nil && err == nil && os.SameFile(open, named)
}

// needsSummary is false for a routine backup without a terminal, because cron mails any output.
func needsSummary(ctx context.Context, c *client.Client, streams *cmdio.IOStreams) bool {
	if streams.IsStdoutTTY() {
		return true
	}
	cluster, err := c.ClusterStatus(ctx)
	return err != nil || cluster.Leader == ""
}

// saveBackup writes a backup to path, following symlinks. It replaces a regular file atomically.
func saveBackup(ctx context.Context, c *client.Client, path string) (*backupSummary, error) {
	if _, err := os.Stat(path); err == nil { // the kernel allows this user to follow the links
		target, _ := filepath.EvalSymlinks(path) // empty for a pipe in /dev/fd
		path = cmp.Or(target, path)
	}
	// A backup is streamed and may be interrupted, so safefile.Replace does not fit. The temporary
	// name is fixed, so that the next backup overwrites a leftover.
	name := path + ".part"
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		name = path
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, jobutil.UsageErrorf("write backup: %w", err)
	}
	summary, err := downloadBackup(ctx, c, f)
	if name == path {
		return summary, errors.Join(err, f.Close())
	}
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(name, path)
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(name))
	}
	return summary, nil
}

// downloadBackup writes a backup to w, and summarizes it.
func downloadBackup(ctx context.Context, c *client.Client, w io.Writer) (*backupSummary, error) {
	reader, writer := io.Pipe()
	downloaded := make(chan error)
	go func() {
		err := c.Backup(ctx, io.MultiWriter(w, writer))
		writer.Close()
		downloaded <- jobutil.WithExitCode(err)
	}()
	summary, err := summarizeBackup(reader)
	if err != nil {
		err = fmt.Errorf("read backup: %w", err)
	}
	_, _ = io.Copy(io.Discard, reader) // the pipe cannot fail
	return summary, cmp.Or(<-downloaded, err)
}
