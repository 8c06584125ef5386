package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

type backupOptions struct {
	streams *cmdutil.IOStreams
	client  schedutil.ClientFunc
	path    string
}

func newBackupCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	opts := &backupOptions{streams: streams, client: newClient}
	return &cobra.Command{
		Use:   "backup [FILE]",
		Short: "Back up the scheduler's state",
		Long:  "Write the scheduler's entire state as JSON lines to FILE, or to stdout, and print the time of its last entry. A node without a leader may lack the last changes.",
		Args:  cmdutil.RangeArgs(0, 1, "at most one FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				opts.path = args[0]
				if opts.path == "" {
					return schedutil.UsageErrorf("FILE must not be empty")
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
	if opts.path == "" {
		summary, err := downloadBackup(ctx, c, opts.streams.Out)
		if err == nil {
			opts.streams.Logf("wrote %s", summary)
		}
		return err
	}
	if info, err := os.Stat(opts.path); err == nil && info.IsDir() {
		return schedutil.UsageErrorf("write backup: %s is a directory", task.Quote(opts.path))
	}
	// A backup is streamed and may be interrupted, so safefile.Replace does not fit. The temporary
	// name is fixed, so that the next backup overwrites a leftover.
	f, err := os.OpenFile(opts.path+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return schedutil.UsageErrorf("write backup: %w", err)
	}
	summary, err := downloadBackup(ctx, c, f)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), opts.path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return opts.streams.Printf("wrote %s: %s\n", task.Quote(opts.path), summary)
}

// downloadBackup writes a backup to w, and summarizes it.
func downloadBackup(ctx context.Context, c *client.Client, w io.Writer) (*backupSummary, error) {
	reader, writer := io.Pipe()
	downloaded := make(chan error)
	go func() {
		err := c.Backup(ctx, io.MultiWriter(w, writer))
		writer.Close()
		downloaded <- schedutil.WithExitCode(err)
	}()
	summary, err := summarizeBackup(reader)
	if err != nil {
		err = fmt.Errorf("read backup: %w", err)
	}
	_, _ = io.Copy(io.Discard, reader) // the pipe cannot fail
	return summary, cmp.Or(<-downloaded, err)
}
