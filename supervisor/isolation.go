package supervisor

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// noteInstalled notes whether program, dewar-container, is there, if the task needs it.
func (l *launched) noteInstalled(program string) {
	l.installed = l.Task.Isolation.Walled() && container.AvailableFor(&l.Task, program) == nil
}

// isolate changes the spec of a run so that it starts dewar-container, which executes the
// original spec inside the task's isolation. The spec of a task without isolation stays
// as it is. The run's directory must exist.
func (l *launched) isolate(spec *shim.Spec, id task.RunID, program string) error {
	iso := l.Task.Isolation
	if !iso.Walled() {
		return nil
	}
	if err := container.AvailableFor(&l.Task, program); err != nil && l.installed {
		return errRemoved
	} else if err != nil {
		return err
	}
	w := container.Setup{
		TaskDir:    string(l.dir),
		Run:        id.String(),
		Args:       spec.Args,
		Env:        spec.Env,
		Cwd:        spec.Cwd,
		UID:        spec.UID,
		GID:        spec.GID,
		Groups:     spec.Groups,
		Umask:      task.Umask(spec.Umask),
		NoNewPrivs: spec.NoNewPrivs,
		Isolation:  *iso,
	}
	w.Image = l.Images[l.Task.ImageOf(*l.processes[id.Process])].Path
	if w.Image != "" { // HOME may be the image's
		w.Env = append(slices.Clone(w.Env), "DEWAR_SANDBOX="+l.dir.Sandbox())
	}
	w.Secrets = slices.Collect(maps.Keys(l.processes[id.Process].Secrets))
	w.SecretFiles = slices.Collect(maps.Keys(l.processes[id.Process].SecretFiles))
	w.Rlimits, w.Defaults = l.rlimits(l.processes[id.Process])
	if l.Task.PrivateUsers() {
		if err := l.describeUsers(&w, l.processes[id.Process]); err != nil {
			return err
		}
	}
	if err := container.Write(l.dir.Run(id), w); err != nil {
		return err
	}
	const builderUmask = 0o022
	spec.Args = container.Command(program, l.dir.Run(id))
	spec.Cwd, spec.CwdAsked = l.dir.Sandbox(), false
	spec.Env = marks(spec.Env)
	spec.LogUID, spec.LogGID = spec.UID, spec.GID
	if os.Geteuid() == 0 {
		spec.UID, spec.GID, spec.Groups, spec.User = 0, 0, nil, "root"
	}
	spec.Umask, spec.NoNewPrivs = builderUmask, false
	spec.Rlimits, spec.Capped = nil, nil
	return nil
}

// errRemoved says that dewar-container was there, and is no longer installed.
var errRemoved = errors.New("dewar-container is no longer installed on this machine")

// marks returns those variables of an environment by which the processes of a run are
// found again.
func marks(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool { return !strings.HasPrefix(e, "DEWAR_") })
}

// unstarted says why the command of an ended run with isolation was never executed.
// Both results are empty if it was; unknown says why it is not known.
func (l *launched) unstarted(id task.RunID) (why, unknown string) {
	if !l.Task.Isolation.Walled() {
		return "", ""
	}
	sentence, unstarted, err := container.Unstarted(l.dir.Run(id))
	switch {
	case err != nil:
		return "", "it is not known whether it was started: " + err.Error()
	case unstarted && sentence == "":
		return fmt.Sprintf("set up the isolation of %s: nothing says what went wrong", id), ""
	case unstarted:
		return sentence, ""
	}
	return "", ""
}
