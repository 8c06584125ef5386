package supervisor

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// detectContainerBinary records whether program (dewar-container) is installed, if the task
// needs it.
func (l *launchedTask) detectContainerBinary(program string) {
	l.containerInstalled = l.Task.Isolation.Enabled() && container.AvailableFor(&l.Task, program) == nil
}

// isolate rewrites a run's spec to start dewar-container, which executes the original spec in
// isolation. It does nothing for a task without isolation. The run's directory must exist.
func (l *launchedTask) isolate(spec *protocol.Spec, id task.RunID, program string) error {
	iso := l.Task.Isolation
	if !iso.Enabled() {
		return nil
	}
	if err := container.AvailableFor(&l.Task, program); err != nil && l.containerInstalled {
		return errContainerRemoved
	} else if err != nil {
		return err
	}
	setup := container.Setup{
		TaskDir:    string(l.dir),
		Run:        id.String(),
		Args:       spec.Args,
		Cmdline:    l.processes[id.Process].Cmdline != "",
		PID1:       l.processes[id.Process].PID1,
		Env:        spec.Env,
		Cwd:        spec.Cwd,
		UID:        spec.UID,
		GID:        spec.GID,
		Groups:     spec.Groups,
		Umask:      task.Umask(spec.Umask),
		NoNewPrivs: spec.NoNewPrivs,
		Isolation:  *iso,
	}
	if p := l.processes[id.Process]; l.Task.Has(task.SignalLeftovers) && l.Task.RunsImageDirectly(*p) {
		setup.LeftoverSignal = p.StopSignal.Number()
	}
	if l.tmpLock != nil {
		setup.ShortTmpDir = l.shortTmpPath
	}
	setup.Image = l.Images[l.Task.ImageOf(*l.processes[id.Process])].Path
	ownRoot := l.hasOwnRoot(l.processes[id.Process])
	setup.Isolation.Volumes = slices.Concat(sandbox.StorageMounts(l.dir, &l.Task, ownRoot), iso.Volumes)
	if ownRoot {
		setup.Isolation.Volumes = slices.Concat(setup.Isolation.Volumes, sandbox.FileMounts(l.dir, &l.Task))
	}
	for _, s := range l.Task.Storage {
		if s.User == "" && sandbox.UsesImageUser(&l.Task, *l.processes[id.Process]) {
			setup.Storage = append(setup.Storage, filepath.Join(string(l.dir), s.ContainerPath()))
		}
	}
	if setup.Image != "" { // HOME may come from the image
		setup.Env = append(slices.Clone(setup.Env), "DEWAR_SANDBOX="+l.dir.Sandbox())
	}
	setup.Secrets = slices.Collect(maps.Keys(l.processes[id.Process].Secrets))
	setup.SecretFiles = slices.Collect(maps.Keys(l.processes[id.Process].SecretFiles))
	setup.Rlimits, setup.Defaults = l.rlimits(l.processes[id.Process])
	if l.Task.PrivateUsers() {
		if err := l.configureUsers(&setup, l.processes[id.Process]); err != nil {
			return err
		}
	}
	if err := container.Write(l.dir.Run(id), setup); err != nil {
		return err
	}
	const builderUmask = 0o022
	spec.Args = container.Command(program, l.dir.Run(id))
	spec.Cwd = l.dir.Sandbox()
	spec.CwdExplicit = false
	spec.Env = markerEnv(spec.Env)
	spec.NotifyShared = setup.Image != ""
	spec.LogUID, spec.LogGID = spec.UID, spec.GID
	if os.Geteuid() == 0 {
		spec.UID = 0
		spec.GID = 0
		spec.Groups = nil
		spec.User = "root"
	}
	spec.Umask = builderUmask
	spec.NoNewPrivs = false
	spec.Rlimits = nil
	spec.Capped = nil
	return nil
}

// errContainerRemoved indicates that dewar-container was uninstalled after the supervisor
// started.
var errContainerRemoved = errors.New("dewar-container is no longer installed on this host")

// markerEnv returns the variables in env that identify a run's processes.
func markerEnv(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool { return !strings.HasPrefix(e, "DEWAR_") })
}

// setupFailure returns the reason that an exited, isolated run never executed its command. Both
// results are empty if it did. If that cannot be determined, unknown explains why.
func (l *launchedTask) setupFailure(id task.RunID) (reason, unknown string) {
	if !l.Task.Isolation.Enabled() {
		return "", ""
	}
	message, unstarted, err := container.Unstarted(l.dir.Run(id))
	switch {
	case err != nil:
		return "", "cannot determine whether the run started: " + err.Error()
	case unstarted && message == "":
		return fmt.Sprintf("set up the isolation of %s: unknown error", id), ""
	case unstarted:
		return message, ""
	}
	return "", ""
}
