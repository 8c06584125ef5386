package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// upgradeTimeout allows for the new supervisor reading the task's journal twice, on a host
// that may be upgrading many tasks.
const upgradeTimeout = 30 * time.Second

// upgradeResult is the output of "dewar upgrade --json" for one task.
type upgradeResult struct {
	ID   string `json:"id"`
	From string `json:"from"`
	To   string `json:"to,omitempty"` // empty if the task was already up to date

	// outdatedProgram is the binary from which the task starts its supervisor, if that holds it back.
	outdatedProgram string
}

type upgradeOptions struct {
	io         *cmdio.IOStreams
	finder     *taskctl.Finder
	controller *taskctl.Controller
	version    string // of this command

	all  bool
	json bool
}

// NewUpgradeCommand returns "dewar upgrade".
func NewUpgradeCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, controller *taskctl.Controller, build BuildInfo) *cobra.Command {
	opts := &upgradeOptions{io: streams, finder: finder, controller: controller, version: build.Version}
	cmd := &cobra.Command{
		Use:   "upgrade TASK... | --all",
		Short: "Upgrade running tasks to the installed version of Dewar",
		Long: `Replace the supervisor of each task with the installed version. No process stops, health
checks keep their state, and nothing counts as a failure. If the new version cannot take
over, it reports why and nothing changes. An old supervisor that has handed its task over
but does not exit within 10 seconds is killed.

A task takes the new version from the path of its dewar-executor. If that is another
installation, as after a change of a symlink, a warning names the file.

With --all, upgrade all active tasks. Tasks of other users are listed and skipped, as
are tasks without a shim or supervisor, which get the installed version when resumed.

Exit status: 1 if an upgrade has failed.`,
		Example: "  dewar upgrade --all",
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args) },
	}
	cmd.Flags().BoolVar(&opts.all, "all", false, "upgrade all active tasks")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// run upgrades tasks in parallel and prints the results in order.
func (o *upgradeOptions) run(ctx context.Context, queries []string) error {
	dirs, err := o.selectTasks(queries)
	if err != nil {
		return err
	}
	results := make([]upgradeResult, len(dirs))
	errs := cmdio.Parallel(len(dirs), func(i int) (err error) {
		results[i], err = o.upgrade(ctx, dirs[i])
		return err
	})
	var upgraded, upToDate, failed, heldBack int
	for i, result := range results {
		switch {
		case errs[i] != nil:
			failed++
			continue
		case result.outdatedProgram != "":
			heldBack++
		case result.To == "":
			upToDate++
		default:
			upgraded++
		}
		errs[i] = o.print(result)
	}
	if len(dirs) > 1 {
		summary := fmt.Sprintf("%d tasks: %d upgraded, %d up to date, %d failed", len(dirs), upgraded, upToDate, failed)
		if heldBack > 0 {
			summary += fmt.Sprintf(", %d not upgraded", heldBack)
		}
		o.io.Logf("%s", summary)
	}
	return errors.Join(errs...)
}

func (o *upgradeOptions) selectTasks(queries []string) ([]task.Dir, error) {
	if o.all == (len(queries) > 0) {
		return nil, cmdio.UsageError(errors.New("upgrade requires either TASK... or --all"))
	}
	if !o.all {
		return o.finder.FindAllActive(queries)
	}
	views, err := o.finder.List()
	if err != nil {
		return nil, err
	}
	var dirs []task.Dir
	for _, v := range views {
		if v.Finished() || errors.Is(v.Quarantine, taskdir.ErrNotTask) {
			continue
		}
		switch ownerErr, isForeign := errors.AsType[*launch.OwnerError](launch.CheckOwner(v.Dir)); {
		case isForeign:
			o.io.Logf("skipped: %v", ownerErr)
		case v.Unsupervised():
			o.io.Logf("skipped: task %s has no shim or supervisor", v.ID)
		default:
			dirs = append(dirs, v.Dir)
		}
	}
	return dirs, nil
}

func (o *upgradeOptions) upgrade(ctx context.Context, dir task.Dir) (upgradeResult, error) {
	v, err := taskctl.Read(dir)
	if err != nil {
		return upgradeResult{}, err
	}
	if err := taskctl.CheckActive(v); err != nil {
		return upgradeResult{}, err
	}
	response, err := o.replaceSupervisor(ctx, v)
	result := upgradeResult{ID: v.ID, From: response.From, To: response.To}
	if err == nil && response.To == "" && response.From != o.version {
		result.outdatedProgram = o.findOtherProgram(dir)
	}
	if err == nil || taskctl.IsFinished(err) { // a task that has since finished needs no upgrade
		return result, nil
	}
	err = fmt.Errorf("upgrade task %s: %w", v.ID, withFormerSupervisor(err, dir))
	if _, ok := errors.AsType[*control.RejectedError](err); ok {
		err = &cmdio.ExitError{Code: cmdio.ExitFailed, Err: err}
	}
	return upgradeResult{}, err
}

// replaceSupervisor asks a task's supervisor to hand the task over and, if it does, waits for its successor.
func (o *upgradeOptions) replaceSupervisor(ctx context.Context, v *taskdir.View) (response control.Upgraded, err error) {
	if v.FormerSupervisor != nil { // an earlier upgrade has left it
		if err := o.ensureExit(ctx, v.ID, *v.FormerSupervisor); err != nil {
			return response, err
		}
	}
	// Identify the process before the request, so that it cannot be the successor.
	old, statErr := proc.ReadStat(v.Supervisor)
	err = o.call(ctx, v.Dir, control.PathUpgrade, control.Upgrade{}, &response)
	if err != nil || response.To == "" {
		return response, err
	}
	if statErr == nil && old.Ppid == v.Shim { // otherwise the task was between two supervisors
		if err := o.ensureExit(ctx, v.ID, old); err != nil {
			return response, err
		}
	}
	return response, o.checkVersion(ctx, v.Dir, response.To)
}

// call sends a request to a task's supervisor, and waits up to upgradeTimeout for the response.
func (o *upgradeOptions) call(ctx context.Context, dir task.Dir, path string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, upgradeTimeout)
	defer cancel()
	return o.controller.Call(ctx, dir, path, request, response)
}

// findOtherProgram returns the path of the binary that supervises a task. It returns "" if a new task
// would get the same file, or if the supervisor cannot be inspected.
func (o *upgradeOptions) findOtherProgram(dir task.Dir) string {
	pid, err := filelock.Holder(dir.Lock())
	if err != nil {
		return ""
	}
	link := fmt.Sprintf("/proc/%d/exe", pid)
	path, err := os.Readlink(link)
	if err != nil || o.isInstalledSupervisor(link) {
		return ""
	}
	return path
}

// isInstalledSupervisor reports whether path leads to the binary that would supervise a new task.
func (o *upgradeOptions) isInstalledSupervisor(path string) bool {
	programs, err := o.controller.Programs()
	if err != nil {
		return false
	}
	installed, installedErr := os.Stat(programs.Supervisor)
	other, otherErr := os.Stat(path)
	return installedErr == nil && otherErr == nil && os.SameFile(installed, other)
}

func (o *upgradeOptions) checkVersion(ctx context.Context, dir task.Dir, want string) error {
	var status control.Status
	if err := o.call(ctx, dir, control.PathStatus, nil, &status); err != nil {
		return err
	}
	if status.Version != want {
		return fmt.Errorf("supervisor reports version %s, expected %s", status.Version, want)
	}
	return nil
}

func (o *upgradeOptions) print(result upgradeResult) error {
	if result.outdatedProgram != "" {
		o.io.Logf("warning: task %s runs version %s from %s, but this command is version %s; rename the new binary over that file and repeat the upgrade, or replace the task",
			result.ID, result.From, text.Printable(result.outdatedProgram), o.version)
	}
	switch {
	case o.json:
		return o.io.PrintJSON(result)
	case result.outdatedProgram != "":
		return o.io.Printf("task %s was not upgraded: version %s\n", result.ID, result.From)
	case result.To == "":
		return o.io.Printf("task %s is up to date: version %s\n", result.ID, result.From)
	}
	return o.io.Printf("task %s upgraded from %s to %s\n", result.ID, result.From, result.To)
}
