package supervisor

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// SecretsDir is where the secrets of tasks are, unless Config says otherwise. It has a
// directory for each role, with a file for each secret.
const SecretsDir = "/etc/dewar/secrets"

// useSecrets sets the directory of the secrets of all roles.
func (l *launched) useSecrets(dir string) { l.secrets = dir }

// addSecrets says in a spec where the secrets of a process are. Only the shim reads them, so
// no value gets into a file of the task. The role is that of the task's job, or else the
// task's user.
func (l *launched) addSecrets(spec *shim.Spec, p *task.Process) error {
	if len(p.Secrets)+len(p.SecretFiles) == 0 {
		return nil
	}
	role, _, _ := strings.Cut(cmp.Or(l.Job.Role, l.User), ":")
	if err := task.CheckName(role); err != nil {
		return fmt.Errorf("find the secrets of %s: the role %s %w", p.Name, task.Quote(role), err)
	}
	variables := func(secrets map[string]string) (all []string) {
		for _, name := range slices.Sorted(maps.Keys(secrets)) {
			spec.Env = slices.DeleteFunc(spec.Env, func(e string) bool { return strings.HasPrefix(e, name+"=") })
			all = append(all, name+"="+filepath.Join(l.secrets, role, secrets[name]))
		}
		return all
	}
	spec.Secrets, spec.SecretFiles = variables(p.Secrets), variables(p.SecretFiles)
	return nil
}
