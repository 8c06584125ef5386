package volume

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

type removeOptions struct {
	deps
	local, abandon, yes bool
	owner               string // a job key or a volume ID; with local, a task's name
	name                string // of the storage entry; "" selects all
}

func newRemoveCommand(d deps) *cobra.Command {
	opts := &removeOptions{deps: d}
	cmd := &cobra.Command{
		Use:   "rm KEY [NAME] | ID",
		Short: "Delete volumes and their data",
		Long: `Delete the volumes of a job's instances. NAME selects a single storage entry. The
instances must be stopped. The command lists the volumes and asks for confirmation. KEY
cannot be a pattern.

--abandon is for a volume whose disk or host is lost or being retired. The instance starts
with an empty volume. Once its host offers it, the old one is listed as unused, and "dewar
volume use" returns to it.`,
		Example: "  dewar volume rm www/prod/redis/0\n  dewar volume rm --abandon www/prod/redis/0\n  dewar volume rm --local redis data",
		Args:    cmdutil.RangeArgs(1, 2, "a KEY and optionally a NAME, or an ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.owner = args[0]
			if len(args) > 1 {
				opts.name = args[1]
			}
			switch {
			case slices.Contains(args, ""):
				return jobutil.UsageErrorf("KEY and NAME must not be empty")
			case opts.local && opts.abandon:
				return jobutil.UsageErrorf("--abandon cannot be used with --local")
			case opts.local:
				return opts.removeLocal()
			}
			return opts.withLocalHint(jobutil.WithExitCode(opts.removeFromCluster(cmd.Context())))
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&opts.local, "local", false, "delete local volumes; KEY is a task's name")
	flags.BoolVar(&opts.abandon, "abandon", false, "forget volumes whose host is lost, without deleting their data")
	flags.BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// confirm prints the affected volumes and asks whether to proceed with the request.
func (o *removeOptions) confirm(request string, volumes []string) error {
	if o.yes {
		return nil
	}
	return o.deps.confirm(request, volumes)
}

func (d *deps) confirm(request string, volumes []string) error {
	list := "\n  " + strings.Join(printable(volumes...), "\n  ")
	if !jobutil.CanPrompt(d.IO) {
		return jobutil.UsageErrorf("stdin is not a terminal, so --yes is required to %s:%s", request, list)
	}
	fmt.Fprintln(d.IO.ErrOut, list[1:])
	return jobutil.Prompt(d.IO, request)
}

func describeVolume(v v1.Volume) string {
	return fmt.Sprintf("%s of %s (%s on %s)", v.Name, instanceKey(v), task.Size(v.Size), v.Host)
}

func deleteRequest(count int) string {
	return "delete all data in " + text.Count(count, "volume")
}

func (o *removeOptions) removeLocal() error {
	volumes, err := o.localVolumes(o.owner)
	if err != nil {
		return err
	}
	volumes = slices.DeleteFunc(volumes, func(v launch.Volume) bool { return o.name != "" && v.Name != o.name })
	if len(volumes) == 0 {
		return o.notFoundError()
	}
	var paths []string
	for _, v := range volumes {
		if err := v.CheckRemovable(); err != nil {
			return taskctl.WrapLaunchError(err)
		}
		paths = append(paths, v.Path())
	}
	if err := o.confirm(deleteRequest(len(volumes)), paths); err != nil {
		return err
	}
	for _, v := range volumes {
		result := "deleted"
		if target, err := os.Readlink(v.Path()); err == nil {
			result = "unlinked; its data remains in " + text.Printable(target)
		}
		if err := v.Remove(); err != nil {
			return taskctl.WrapLaunchError(err)
		}
		if err := o.IO.Printf("volume %s of %s: %s\n", v.Name, text.Printable(v.Task), result); err != nil {
			return err
		}
	}
	return nil
}

// withLocalHint extends an error if the user may have meant a local volume.
func (o *removeOptions) withLocalHint(err error) error {
	if err == nil {
		return nil
	}
	if volumes, _ := o.localVolumes(o.owner); len(volumes) > 0 {
		return fmt.Errorf("%w\nfor the local volumes of task %s, add --local", err, task.Quote(o.owner))
	}
	return err
}

func (o *removeOptions) notFoundError() error {
	return jobutil.UsageErrorf(`no volume matches %s; see "dewar volume list"`, task.Quote(strings.TrimSpace(o.owner+" "+o.name)))
}

func (o *removeOptions) removeFromCluster(ctx context.Context) error {
	c, err := o.newClient()
	if err != nil {
		return err
	}
	all, err := c.ListVolumes(ctx, "")
	if err != nil {
		return err
	}
	volumes, err := o.selectVolumes(all.Volumes)
	if err != nil {
		return err
	}
	request, send := deleteRequest(len(volumes)), c.RemoveVolume
	if o.abandon {
		request, send = "abandon "+text.Count(len(volumes), "volume")+" and continue without the data", c.AbandonVolume
	}
	var lines []string
	for _, v := range volumes {
		// The scheduler would reject this one only after the prompt, and delete the others.
		if v.State == v1.VolumeAttached && v.Task != "" && !o.abandon {
			return jobutil.ConflictErrorf(`volume %s of %s is in use; run "dewar job stop --wait %[2]s" first, or use --abandon if %s is lost`,
				v.Name, instanceKey(v), v.Host)
		}
		lines = append(lines, describeVolume(v))
	}
	if err := o.confirm(request, lines); err != nil {
		return err
	}
	var errs []error
	for _, v := range volumes {
		done, err := send(ctx, v.ID)
		if err == nil {
			err = o.PrintChange(done)
		}
		errs = append(errs, err)
	}
	return jobutil.JoinDistinct(errs...)
}

// selectVolumes returns the volumes that the arguments name. It resolves short names among the
// volumes, because their jobs need not exist.
func (o *removeOptions) selectVolumes(all []v1.Volume) (selected []v1.Volume, err error) {
	if i := slices.IndexFunc(all, func(v v1.Volume) bool { return v.ID == o.owner }); i >= 0 && o.name == "" {
		return all[i : i+1], nil
	}
	if strings.ContainsAny(o.owner, wildcards) {
		return nil, jobutil.UsageErrorf(`patterns are not accepted, because deleted data cannot be recovered; run "dewar volume list '%s'", and specify one job at a time`, text.Printable(o.owner))
	}
	job := ""
	for _, v := range all {
		if _, matches := matchJob(o.owner, v); !matches {
			continue
		}
		if job != "" && job != v.Job {
			return nil, jobutil.UsageErrorf("%s matches several jobs, such as %s and %s; specify the full key", task.Quote(o.owner), job, v.Job)
		}
		job = v.Job
		if !matchesKey(o.owner, v) || o.name != "" && v.Name != o.name {
			continue
		}
		isReplaced := func(other v1.Volume) bool {
			return other.State == v1.VolumeAttached && other.ID != v.ID && instanceKey(other) == instanceKey(v) && other.Name == v.Name
		}
		if o.abandon && slices.ContainsFunc(all, isReplaced) { // only the one in use matters
			continue
		}
		if n := len(selected); n > 0 && selected[n-1].Instance == v.Instance && selected[n-1].Name == v.Name {
			return nil, jobutil.UsageErrorf(`%s has several volumes named %s; specify an ID from "dewar volume list"`, instanceKey(v), v.Name)
		}
		selected = append(selected, v)
	}
	if len(selected) == 0 {
		return nil, o.notFoundError()
	}
	return selected, nil
}
