package sandbox

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// DefaultSecretsDir is the default secrets directory. It contains one directory per role, with one
// file per secret.
const DefaultSecretsDir = "/etc/dewar/secrets"

// AddSecrets adds the paths of a process's secrets in dir to spec. Their values stay in memory, so
// none is written to a task file. The role is the job's role, or else the task's user.
func AddSecrets(spec *protocol.Spec, dir string, l *task.Launch, p *task.Process) error {
	if len(p.Secrets)+len(p.SecretFiles) == 0 {
		return nil
	}
	role, _, _ := strings.Cut(cmp.Or(l.Job.Role, l.User), ":")
	if err := task.CheckName(role); err != nil {
		return fmt.Errorf("find the secrets of %s: role %s %w", p.Name, task.Quote(role), err)
	}
	variables := func(secrets map[string]string) (vars []string) {
		for _, name := range slices.Sorted(maps.Keys(secrets)) {
			spec.Env = slices.DeleteFunc(spec.Env, func(e string) bool { return strings.HasPrefix(e, name+"=") })
			vars = append(vars, name+"="+findSecret(dir, l, filepath.Join(role, secrets[name])))
		}
		return vars
	}
	spec.Secrets, spec.SecretFiles = variables(p.Secrets), variables(p.SecretFiles)
	return nil
}

// findSecret returns the path of a secret in dir or, if it is not there, in the directory with which
// the task was launched. After a reboot, the supervisor lacks the environment of that launch.
func findSecret(dir string, l *task.Launch, name string) string {
	path := filepath.Join(dir, name)
	if l.SecretsDir == "" || l.SecretsDir == dir {
		return path
	}
	if _, err := os.Stat(path); err != nil {
		return filepath.Join(l.SecretsDir, name)
	}
	return path
}
