package volume

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
)

// wildcards are the characters that make a key a pattern.
const wildcards = "*?["

type listOptions struct {
	deps
	local             bool
	key               string // with local, a task's name; "" selects all
	schedulerOptional bool   // no scheduler is configured, so there may be none
}

// listing is the output of "dewar volume list --json".
type listing struct {
	v1.Volumes
	Local []localVolume `json:"local"`
}

// localVolume describes a volume of standalone tasks.
type localVolume struct {
	TaskName string `json:"task_name"`
	Name     string `json:"name"`
	Used     int64  `json:"used"`              // bytes on disk
	Partial  bool   `json:"partial,omitempty"` // Used omits files that cannot be read, such as those of an image's users
	Task     string `json:"task,omitempty"`    // ID of the active task that has the volume
	Path     string `json:"path"`
}

func newListCommand(d deps, getenv func(string) string) *cobra.Command {
	opts := &listOptions{deps: d}
	cmd := &cobra.Command{
		Use:   "list [KEY]",
		Short: "List volumes, including unused ones",
		Long: `List the volumes of the cluster and the local volumes of this host. KEY selects the
volumes of the matching jobs, which need not exist any more. USED and FREE are measured
by the observers; FREE is limited by SIZE and by the file system.`,
		Example: "  dewar volume list\n  dewar volume list www/prod/redis\n  dewar volume list --local",
		Args:    cmdutil.RangeArgs(0, 1, "at most one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				opts.key = args[0]
			}
			opts.schedulerOptional = opts.key == "" && !cmd.Flags().Changed("scheduler") && getenv("DEWAR_SCHEDULER") == ""
			return jobutil.WithExitCode(opts.run(cmd.Context()))
		},
	}
	cmd.Flags().BoolVar(&opts.local, "local", false, "list only local volumes; KEY is a task's name")
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

func (o *listOptions) run(ctx context.Context) (err error) {
	all := listing{v1.Volumes{Volumes: []v1.Volume{}}, []localVolume{}}
	if !o.local {
		if err := o.addCluster(ctx, &all); err != nil {
			return err
		}
	}
	if o.local || o.key == "" {
		err = o.addLocal(ctx, &all)
	}
	if o.JSON {
		return errors.Join(o.IO.PrintJSON(all), err)
	}
	if len(all.Volumes.Volumes) > 0 {
		err = errors.Join(err, o.Print(nil, clusterTable(all.Volumes.Volumes)))
	}
	if len(all.Local) > 0 {
		err = errors.Join(err, o.Print(nil, localTable(all.Local)))
	}
	if len(all.Volumes.Volumes)+len(all.Local) == 0 && err == nil {
		o.IO.Logf("no volumes")
	}
	o.IO.PrintWarnings(jobs.UsageProblems("volumes", measurementProblems(all.Volumes.Volumes)))
	if all.Restored {
		o.IO.Logf(`a backup was restored, so volumes on unreachable hosts may be missing; new volumes require "dewar volume create"`)
	}
	return err
}

func (o *listOptions) addCluster(ctx context.Context, all *listing) error {
	c, err := o.newClient()
	if err != nil {
		return err
	}
	var selector jobutil.Selector
	hasWildcards := strings.ContainsAny(o.key, wildcards)
	if hasWildcards {
		if selector, err = jobutil.ParseSelector(o.key); err != nil {
			return err
		}
	}
	if o.schedulerOptional {
		c.RetryTimeout, c.Note = time.Nanosecond, nil // try once
	}
	list, err := c.MeasureVolumes(ctx, selector.Pattern)
	if o.schedulerOptional && errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	if err != nil {
		return err
	}
	all.Restored = list.Restored
	for _, v := range list.Volumes {
		if o.key == "" || hasWildcards && selectsInstance(selector.Instances, v) || matchesKey(o.key, v) {
			all.Volumes.Volumes = append(all.Volumes.Volumes, v)
		}
	}
	return nil
}

func (o *listOptions) addLocal(ctx context.Context, all *listing) error {
	volumes, err := o.localVolumes(o.key)
	if err != nil {
		return err
	}
	for _, v := range volumes {
		id, err := v.ActiveTask()
		if err != nil {
			return err
		}
		used, err := disk.Count(ctx, v.Path()+"/")
		partial := err != nil || used.Partial()
		all.Local = append(all.Local, localVolume{TaskName: v.Task, Name: v.Name, Used: used.Bytes, Partial: partial, Task: id, Path: v.Path()})
	}
	return nil
}

// localVolumes returns the local volumes of a task name, or all if it is empty.
func (d *deps) localVolumes(taskName string) ([]launch.Volume, error) {
	root, err := d.finder.RootDir()
	if err != nil {
		return nil, err
	}
	volumes, err := launch.ListVolumes(root)
	return slices.DeleteFunc(volumes, func(v launch.Volume) bool { return taskName != "" && v.Task != taskName }), err
}

func clusterTable(volumes []v1.Volume) string {
	rows := format.Table{{"INSTANCE", "NAME", "SIZE", "HOST", "STATE", "USED", "FREE", "ID"}}
	for _, v := range volumes {
		rows = append(rows, printable(instanceKey(v), v.Name, task.Size(v.Size).String(), v.Host, v.State, formatSpace(v.Used), formatSpace(v.Free), v.ID))
	}
	return rows.String()
}

func formatSpace(n *int64) string {
	if n == nil {
		return "-"
	}
	return format.Size(*n)
}

// measurementProblems returns the first reason for each host why a volume was not measured.
func measurementProblems(volumes []v1.Volume) (problems []v1.UsageProblem) {
	seen := map[string]bool{}
	for _, v := range volumes {
		if v.Error != "" && !seen[v.Host] {
			seen[v.Host] = true
			problems = append(problems, v1.UsageProblem{Host: v.Host, Error: v.Error})
		}
	}
	return problems
}

func localTable(volumes []localVolume) string {
	rows := format.Table{{"LOCAL TASK", "NAME", "USED", "IN USE BY", "PATH"}}
	for _, v := range volumes {
		used := format.Size(v.Used)
		if v.Partial {
			used = "-"
		}
		rows = append(rows, printable(v.TaskName, v.Name, used, cmp.Or(v.Task, "-"), v.Path))
	}
	return rows.String()
}

// matchJob reports whether a full key or a short name, with optional instances, names the job of v.
func matchJob(key string, v v1.Volume) (instances []int, matches bool) {
	target, err := jobutil.MatchName(key, []string{v.Job})
	return target.Instances, err == nil && target.Key == v.Job
}

// matchesKey reports whether key names the job of v and selects its instance.
func matchesKey(key string, v v1.Volume) bool {
	instances, matches := matchJob(key, v)
	return matches && selectsInstance(instances, v)
}

func selectsInstance(instances []int, v v1.Volume) bool {
	return len(instances) == 0 || slices.Contains(instances, v.Instance)
}

func instanceKey(v v1.Volume) string { return v.Job + "/" + strconv.Itoa(v.Instance) }

func printable(cells ...string) []string {
	for i := range cells {
		cells[i] = text.Printable(cells[i])
	}
	return cells
}
