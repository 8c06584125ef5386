package launch

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/shim/spawn"
	"github.com/dewarhq/dewar/task"
)

// secretsDir returns the value of Launch.SecretsDir for a new task.
func secretsDir(t *task.Task) (string, error) {
	if !t.HasSecrets() {
		return "", nil
	}
	return filepath.Abs(HostSecretsDir())
}

// HostSecretsDir returns the directory from which new tasks read their secrets.
func HostSecretsDir() string {
	settings, _ := config.Load(config.TaskDefaultsFile) // an invalid file must not prevent a restart or an undo
	return cmp.Or(os.Getenv("DEWAR_SECRETS"), settings.Value("secrets"), sandbox.DefaultSecretsDir)
}

// CheckSecrets reads the secrets of every process of a task as the shim will, and returns the errors.
func CheckSecrets(l *task.Launch) error {
	dir, err := secretsDir(&l.Task)
	if err != nil {
		return err
	}
	var errs []error
	for i := range l.Task.Processes {
		p := &l.Task.Processes[i]
		spec := protocol.Spec{UID: os.Geteuid(), GID: os.Getegid()}
		err := sandbox.AddSecrets(&spec, dir, l, p)
		if err == nil {
			var files []int
			_, files, err = spawn.SecretEnv(&spec, 0)
			for _, fd := range files {
				syscall.Close(fd)
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("process %s cannot start: %w", task.Quote(p.Name), err))
		}
	}
	return errors.Join(errs...)
}
