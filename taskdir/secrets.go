package taskdir

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/mask"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
	"github.com/dewarhq/dewar/task"
)

// OutdatedSecrets returns, by process, the names of the secrets whose files no longer hold the
// value that its live run was started with. It omits what the caller cannot read, and the tasks of
// other users, who could make it open any file.
func (v *View) OutdatedSecrets() map[string][]string {
	if v.Launch == nil || v.Shim == 0 {
		return nil
	}
	hasSecrets := func(p task.Process) bool { return len(p.Secrets)+len(p.SecretFiles) > 0 }
	if !slices.ContainsFunc(v.Launch.Task.Processes, hasSecrets) {
		return nil
	}
	outdated := make(map[string][]string)
	for _, p := range v.State.Processes {
		if run := p.Last(); run != nil && run.Live() {
			if names := v.outdatedSecretsOf(task.RunID{Process: p.Name, Run: run.Run}); len(names) > 0 {
				outdated[p.Name] = names
			}
		}
	}
	return outdated
}

func (v *View) outdatedSecretsOf(id task.RunID) (names []string) {
	spec, owner, err := client.ReadSpec(v.Dir, id)
	if err != nil || owner != os.Geteuid() {
		return nil
	}
	secrets := slices.Concat(spec.Secrets, spec.SecretFiles)
	original, err := client.ReadSecrets(v.Dir, v.Shim, id)
	if err != nil || len(original) != len(secrets) {
		return nil
	}
	for i, value := range spawn.CurrentSecrets(&spec, original) {
		if !bytes.Equal(value, original[i]) {
			_, path, _ := strings.Cut(secrets[i], "=")
			names = append(names, filepath.Base(path))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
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

// MaskedTail returns the end of stderr in a run's status without the values of secrets, and without the
// rest of a URL at its start.
func MaskedTail(s protocol.Status, secrets mask.Secrets) string {
	if len(s.Tail) < protocol.MaxTail {
		return secrets.Mask(s.Tail)
	}
	return text.RedactFirstWord(secrets.MaskTail(s.Tail))
}
