package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

type historyOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder

	json bool
}

// NewHistoryCommand returns "dewar history".
func NewHistoryCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	opts := &historyOptions{io: streams, finder: finder}
	cmd := &cobra.Command{
		Use:   "history TASK",
		Short: "List the releases of a task",
		Long: `List the tasks on this host that are named TASK, or have the same name as that task,
newest first. An asterisk marks the active one.

Each row has the values given with --bind, a digest of the artifacts, files and images that
were shipped, and the outcome with its cause. To go back to a release, pass its ID to
"dewar start --replace". The list ends where "dewar gc" has removed tasks.

With --json, the command prints one object per line.`,
		Example: `  dewar history web
  dewar history web --json`,
		Args: cmdutil.RangeArgs(1, 1, "TASK"),
		RunE: func(_ *cobra.Command, args []string) error { return opts.run(args[0]) },
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *historyOptions) run(query string) error {
	views, err := o.findNamesakes(query)
	if err != nil {
		return err
	}
	now := time.Now()
	var releases []taskview.Release
	for _, v := range slices.Backward(views) {
		releases = append(releases, taskview.NewRelease(v, now))
	}
	sorting.Stable(releases, func(a, b taskview.Release) int { return b.Launched.Compare(a.Launched) })
	if o.json {
		for _, r := range releases {
			if err := o.io.PrintJSON(r); err != nil {
				return err
			}
		}
		return nil
	}
	output := formatHistory(releases, now, o.io.TerminalWidth())
	if slices.ContainsFunc(views, canGoBackTo) {
		output += fmt.Sprintf("\n%s\n", taskview.GoBackAdvice("ID", o.finder.Flags()))
	}
	return o.io.Printf("%s", output)
}

// findNamesakes reads the tasks that are named query or, if there are none, those with the name of the
// task that query identifies.
func (o *historyOptions) findNamesakes(query string) ([]*taskdir.View, error) {
	views, err := o.readNamed(query)
	if err != nil || len(views) > 0 {
		return views, err
	}
	v, err := o.finder.View(query)
	if err != nil {
		return nil, err
	}
	if v.Launch == nil { // its name is unknown
		return []*taskdir.View{v}, nil
	}
	if job := v.Launch.Job; job.Name != "" {
		return o.readNamed(fmt.Sprintf("%s/%d", job, v.Launch.Instance))
	}
	return o.readNamed(v.Launch.Task.Name)
}

func (o *historyOptions) readNamed(name string) (views []*taskdir.View, err error) {
	locations, err := o.finder.Locations()
	if err != nil {
		return nil, err
	}
	refs, err := locations.Named(name)
	if err != nil {
		return nil, err
	}
	for _, ref := range refs {
		v, err := taskctl.Read(ref.Dir)
		if errors.Is(err, fs.ErrNotExist) { // removed since it was listed
			continue
		}
		if err != nil {
			return nil, err
		}
		views = append(views, v)
	}
	return views, nil
}

func canGoBackTo(v *taskdir.View) bool { return v.Finished() && v.Container == nil }

// formatHistory returns the table for a terminal of a width, or with one whole line per task if that is 0.
// A cause that does not fit moves below its row.
func formatHistory(releases []taskview.Release, now time.Time, width int) string {
	table := format.Table{taskview.HistoryHeader}
	for _, r := range releases {
		table = append(table, r.Row(now))
	}
	rows := strings.Split(strings.TrimSuffix(table.WithoutEmptyColumns().String(), "\n"), "\n")
	lines := []string{rows[0]}
	for i, row := range rows[1:] {
		if width > 0 && ansi.StringWidth(row) > width {
			lines = append(lines, moveNoteBelow(row, releases[i].Cause, "   ", width)...)
		} else {
			lines = append(lines, row)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}
