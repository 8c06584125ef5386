package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/jobs"
)

// PrintPlan takes the place of Replace in a dry run. It makes the remaining checks that precede the stop,
// except for downloads, and prints the differences and the steps.
func (d *Deployer) PrintPlan(ctx context.Context, request launch.Request, l *task.Launch) error {
	if d.plan.comparison == nil { // otherwise the comparison has read the sources
		if err := d.Images.DigestSources(ctx, request, l); err != nil {
			return err
		}
	}
	d.reportEarlierDeployment(request, d.plan.name)
	last := d.plan.current
	if last != nil {
		if err := d.checkReplaceable(last); err != nil {
			return err
		}
	} else if dir, _ := (taskdir.Locations{Root: request.Root}).Newest(d.plan.name); dir != "" {
		last, _ = taskctl.Read(dir) // it is only for the note about storage
	}
	if last == nil || last.Launch == nil {
		return d.printDryRun(nil)
	}
	var unused []launch.Volume
	for _, old := range last.Launch.Task.Storage {
		if !slices.ContainsFunc(l.Task.Storage, func(s task.Storage) bool { return s.Name == old.Name }) {
			unused = append(unused, launch.Volume{Root: request.Root, Task: d.plan.name, Name: old.Name})
		}
	}
	return d.printDryRun(unused)
}

// printDryRun prints the plan or, with JSON, adds it to the result. unused are the volumes that the new task
// would no longer have.
func (d *Deployer) printDryRun(unused []launch.Volume) error {
	result := &d.Result
	diff := &v1.Diff{}
	if c := d.plan.comparison; c != nil {
		diff.Lines = c.Lines()
		diff.Scripts = jobs.RedactScripts(jobs.DiffScripts("", &d.plan.current.Launch.Task, &c.Task))
		result.Notes = c.Unverifiable
	}
	for _, v := range unused {
		result.Notes = append(result.Notes, fmt.Sprintf("storage %s would no longer be used; its data stays in %s", v.Name, v.Path()))
	}
	result.Diff = diff.Lines
	if d.JSON {
		return nil
	}
	var b strings.Builder
	switch {
	case d.plan.comparison == nil:
		fmt.Fprintf(&b, "task %s is not running\n", d.plan.name)
	case len(diff.Lines) == 0:
		fmt.Fprintf(&b, "task %s is unchanged\n", d.plan.name)
	default:
		fmt.Fprintf(&b, "task %s differs\n%s", d.plan.name, jobs.Changes(diff))
	}
	for _, note := range result.Notes {
		fmt.Fprintf(&b, "%s\n", note)
	}
	return d.IO.Printf("%s\nsteps:\n  %s\n", b.String(), strings.Join(d.describeSteps(), "\n  "))
}

// describeSteps returns what the deployment would do.
func (d *Deployer) describeSteps() (steps []string) {
	current := d.plan.current
	switch {
	case d.plan.unchanged && current.Summary().Ready:
		return []string{"none; --force deploys the task anyway"}
	case d.plan.unchanged:
		return []string{fmt.Sprintf("wait until task %s is ready", current.ID)}
	case current != nil:
		steps = append(steps, "stop task "+current.ID)
	}
	steps = append(steps, "start a new task, and wait until it is ready")
	if d.Watch > 0 {
		steps = append(steps, fmt.Sprintf("watch it for %v", d.Watch))
	}
	if d.plan.comparison != nil {
		steps = append(steps, fmt.Sprintf("if it fails, start task %s again", current.ID))
	}
	return steps
}
