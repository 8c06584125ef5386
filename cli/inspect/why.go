package inspect

import (
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/why"
)

// maxExplanations limits how many tasks "dewar why" explains without arguments.
const maxExplanations = 10

type whyOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder

	json bool
}

// NewWhyCommand returns "dewar why".
func NewWhyCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	opts := &whyOptions{io: streams, finder: finder}
	cmd := &cobra.Command{
		Use:   "why [TASK [PROCESS]]",
		Short: "Explain why a task or process is in its current state",
		Long: `Explain the state of a task or process from its journal: which run failed, how it
exited, the last lines of its stderr and stdout, and the rule that applied. It also shows
the failure that began a crash loop, and memory or open files near their limits.

If the output mentions a port in use or a full disk, the command checks which process
holds the port, or which disk is full. The lines that running processes log most often
are quoted with their counts; they need not be errors. A full volume is always reported.

For a run that was stopped, the command also quotes the last error before the stop
signal and, if the run was never healthy, its first error. It omits the shutdown after
that signal, and decodes JSON log lines; --json does neither. Quotations hide the
process's secrets and, except for "tails" in JSON, the credentials in URLs.

Without arguments, explain up to ten failing tasks, worst first. A finished task is
skipped if a newer task has the same name or is the same instance of a job. If none
is failing, warn about full disks, OOM kills and CPU throttling.`,
		Example: `  dewar why
  dewar why web server`,
		Args: cmdutil.RangeArgs(0, 2, "[TASK [PROCESS]]"),
		RunE: func(_ *cobra.Command, args []string) error { return opts.run(args) },
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *whyOptions) run(args []string) error {
	if len(args) == 0 {
		return o.explainFailing()
	}
	v, err := o.finder.View(args[0])
	if err != nil {
		return err
	}
	process := cmdutil.OptionalArg(args, 1)
	if process != "" {
		if err := taskctl.CheckProcess(v, process); err != nil {
			return err
		}
	}
	return o.print(o.explain(v, process))
}

// explain is why.Explain with the cause of an earlier undo, and with the task's pending undo or retry,
// which the worker of a deployment cannot read.
func (o *whyOptions) explain(v *taskdir.View, process string) *why.Explanation {
	e := why.Explain(v, process, why.TaskAndHost)
	e.AppendUndoCause(v, o.finder.Flags())
	if u := v.ReadPendingUndo(); u != nil {
		e.AppendDetail("undo", taskview.DescribePendingUndo(u, time.Now(), o.finder.Flags()))
	}
	if retry := v.ReadStartRetry(); retry != nil {
		e.AppendDetail("retry", taskview.DescribeStartRetry(retry, v.ID, o.finder.Flags()))
	}
	return e
}

func (o *whyOptions) explainFailing() error {
	all, err := o.finder.Statuses("")
	if err != nil {
		return err
	}
	active := slices.DeleteFunc(slices.Clone(all), func(s taskview.Status) bool { return s.State != machine.Active })
	reader := usage.NewReader()
	isFailing := func(s taskview.Status) bool { return needsAttention(s, reader) }
	failing := slices.DeleteFunc(taskview.WithoutSuperseded(all), func(s taskview.Status) bool { return !isFailing(s) })
	if len(failing) == 0 {
		o.io.Logf("no failing tasks")
		o.printWarnings(active, func(v *taskdir.View) []string { return why.Warnings(v, reader) })
		if len(active) > 0 {
			o.io.Logf(`if a task is slow or may leak, run "dewar top --once --interval %v" to see whose memory is growing or whose CPU is throttled`, usage.MinGrowthInterval)
		}
		return nil
	}
	sorting.Stable(failing, taskview.WorstFirst)
	explanations, readErr := o.explainTasks(failing[:min(len(failing), maxExplanations)])
	for i, e := range explanations {
		if i > 0 && !o.json {
			if err := o.io.Printf("\n"); err != nil {
				return err
			}
		}
		if err := o.print(e); err != nil {
			return err
		}
	}
	if omitted := len(failing) - maxExplanations; omitted > 0 {
		o.io.Logf(`and %d more; see "dewar status --only failing"`, omitted)
	}
	o.printWarnings(slices.DeleteFunc(active, isFailing), why.FullVolumes)
	return readErr
}

// explainTasks explains tasks up to the first that cannot be read. It works concurrently, because
// each explanation may wait to measure CPU usage.
func (o *whyOptions) explainTasks(statuses []taskview.Status) (explanations []*why.Explanation, err error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, s := range statuses {
		v, err := taskctl.ReadAny(task.Dir(s.Directory))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed concurrently
		}
		if err != nil {
			return explanations, err
		}
		e := new(why.Explanation)
		explanations = append(explanations, e)
		wg.Go(func() { *e = *o.explain(v, why.AllProcesses) })
	}
	return explanations, nil
}

// printWarnings prints what may be wrong with active tasks that are not failing.
func (o *whyOptions) printWarnings(active []taskview.Status, find func(*taskdir.View) []string) {
	for _, s := range active {
		v, err := taskdir.Read(task.Dir(s.Directory))
		if err != nil {
			continue // removed concurrently
		}
		for _, warning := range find(v) {
			o.io.Logf("warning: %s: %s", v.ID, text.Printable(warning))
		}
	}
}

// needsAttention reports whether a task is failing or has exhausted a resource.
func needsAttention(s taskview.Status, reader usage.Reader) bool {
	if s.Broken() {
		return true
	}
	if s.State != machine.Active {
		return false
	}
	v, err := taskdir.Read(task.Dir(s.Directory))
	return err == nil && why.ExhaustsResource(v, reader)
}

func (o *whyOptions) print(out *why.Explanation) error {
	out.AppendLogsFlags(o.finder.Flags())
	if o.json {
		return o.io.PrintJSON(out.Report())
	}
	return o.io.Printf("%s", out)
}
