package supervisor

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// The result of a probe is stored and shown, so it must not quote a secret. A probe cannot read the values from
// their files, which may hang. It gets them from the shim, which keeps them until a run's exit is acknowledged.
//
// That is too short for the task-level check and for lifecycle calls. They outlast runs, and a server may repeat
// a password that a finished step has written to its configuration. The supervisor therefore keeps the values
// of exited runs in memory. Its successor lacks them, and withholds what such a probe has received.

// exitedSecrets holds the values of the last exited run of each process. It is safe for concurrent use.
type exitedSecrets struct {
	mu        sync.Mutex
	byProcess map[string][][]byte
}

func (e *exitedSecrets) get(process string) [][]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byProcess[process]
}

func (e *exitedSecrets) set(process string, values [][]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byProcess == nil {
		e.byProcess = make(map[string][][]byte)
	}
	e.byProcess[process] = values
}

// keepSecrets keeps the values of a run that has exited, if a later probe may need them. It must be called
// before the exit is acknowledged.
func (f *proberFactory) keepSecrets(id task.RunID) {
	hasTaskProbes := f.launch.Task.Check != nil || f.launch.Task.Lifecycle != nil
	if !hasTaskProbes || !hasSecrets(f.launch.processes[id.Process]) {
		return
	}
	values, _ := client.ReadSecrets(f.launch.dir, f.shimPid(), id) // without them, probes withhold their output
	if len(values) > 0 {
		f.exitedSecrets.set(id.Process, values)
	}
}

// secretsToMask returns a function that gets the secrets which a check of a run must not quote, or nil if there
// are none. Any process may respond to a check of the task, so that masks the secrets of all. The values are
// incomplete if a process has run, and neither the shim nor the supervisor has any for it.
func (f *proberFactory) secretsToMask(id task.RunID) func() (values [][]byte, complete bool) {
	var names []string
	for i := range f.launch.Task.Processes {
		p := &f.launch.Task.Processes[i]
		isTarget := id.Process == "" || id.Process == p.Name
		if isTarget && hasSecrets(p) {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	dir := f.launch.dir
	shim := f.shimPid()
	return func() (values [][]byte, complete bool) {
		complete = true
		for _, name := range names {
			run, err := latestRun(dir, name)
			if errors.Is(err, fs.ErrNotExist) { // the process has not started
				continue
			}
			// The shim comes first, because it drops the values only after keepSecrets has copied them.
			live, _ := client.ReadSecrets(dir, shim, run) // an error leaves none
			known := slices.Concat(live, f.exitedSecrets.get(name))
			complete = complete && len(known) > 0
			values = append(values, known...)
		}
		return values, complete
	}
}

func hasSecrets(p *task.Process) bool { return len(p.Secrets)+len(p.SecretFiles) > 0 }
