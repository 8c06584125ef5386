package inspect

import (
	"context"
	"errors"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

type readOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder

	follow bool
}

// NewReadCommand returns "dewar read".
func NewReadCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	opts := &readOptions{io: streams, finder: finder}
	cmd := &cobra.Command{
		Use:   "read TASK",
		Short: "Print a task's journal as JSON lines",
		Long: `Print every event and decision of a task in order, one JSON record per line. If the journal
is corrupt, print its readable records. For text, use "dewar logs --events".`,
		Example: "  dewar read -f web",
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args[0]) },
	}
	cmd.Flags().BoolVarP(&opts.follow, "follow", "f", false, "stream new records until the task finishes")
	cmdutil.AddJSONFlag(cmd, new(bool)) // accepted for consistency; the output is always JSON
	return cmd
}

func (o *readOptions) run(ctx context.Context, query string) error {
	dir, err := o.finder.Find(query)
	if err != nil {
		return err
	}
	if o.follow {
		return taskctl.WrapPermissionError(dir, o.followJournal(ctx, dir))
	}
	return taskctl.WrapPermissionError(dir, o.printJournal(dir))
}

func (o *readOptions) printJournal(dir task.Dir) error {
	var errs []error
	for record, err := range taskdir.Records(dir) {
		if errors.Is(err, fs.ErrNotExist) {
			o.io.Logf("no journal in %s yet", dir)
			continue
		}
		if err != nil {
			errs = append(errs, err)
		}
		if len(record.Payload) == 0 {
			continue
		}
		if err := o.printRecord(record.Payload); err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

func (o *readOptions) followJournal(ctx context.Context, dir task.Dir) error {
	return taskdir.Follow(ctx, dir, func(c taskdir.Change) (bool, error) {
		for _, e := range c.Entries {
			if err := o.printRecord(machine.Encode(e.Seq, e.At, e.Record)); err != nil {
				return false, err
			}
		}
		return !c.View.Finished(), nil
	})
}

func (o *readOptions) printRecord(record []byte) error {
	return o.io.Printf("%s\n", text.EscapeJSON(string(record)))
}
