package taskdir

import (
	"errors"
	"io/fs"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/mask"
)

// SecretsReport is what a host tells the scheduler about the secrets of a task.
type SecretsReport struct {
	Outdated []string `json:"outdated,omitempty"` // names of secrets, sorted
	Error    string   `json:"error,omitempty"`    // why some could not be compared
}

// OutdatedSecrets returns, by process, the names of the secrets whose files no longer hold the
// value that its live run was started with. It omits what the caller cannot read, and the tasks of
// other users, who could make it open any file.
func (v *View) OutdatedSecrets() map[string][]string {
	outdated, _ := v.CheckSecrets()
	return outdated
}

// CheckSecrets is like OutdatedSecrets, but also returns an error if the caller is not allowed to compare the
// secrets of a run.
func (v *View) CheckSecrets() (outdated map[string][]string, denied error) {
	if v.Launch == nil || v.Shim == 0 || !v.Launch.Task.HasSecrets() {
		return nil, nil
	}
	outdated = make(map[string][]string)
	for _, p := range v.State.Processes {
		if run := p.Last(); run != nil && run.Live() {
			names, err := client.OutdatedSecrets(v.Dir, v.Shim, task.RunID{Process: p.Name, Run: run.Run})
			if errors.Is(err, fs.ErrPermission) { // other errors mean that the run is starting or has just ended
				denied = err
			}
			if len(names) > 0 {
				outdated[p.Name] = names
			}
		}
	}
	return outdated, denied
}

// SecretsToMask returns what must not be quoted from the output of a process; see client.KnownSecrets.
func (v *View) SecretsToMask(process string) mask.Secrets {
	for _, p := range v.State.Processes {
		if run := p.Last(); p.Name == process && run != nil { // the only one whose values the shim may keep
			return mask.New(client.KnownSecrets(v.Dir, v.Shim, task.RunID{Process: process, Run: run.Run}))
		}
	}
	return mask.Secrets{}
}
