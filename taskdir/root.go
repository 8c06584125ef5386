package taskdir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Root returns the task root: override, DEWAR_ROOT, or the current user's default, in that
// order.
func Root(override string, env func(string) string) (string, error) {
	if override == "" {
		override = env("DEWAR_ROOT")
	}
	if override != "" {
		abs, err := filepath.Abs(override)
		if err != nil {
			return "", fmt.Errorf("resolve the task root: %w", err)
		}
		return abs, nil
	}
	return DefaultRoot(env)
}

// DefaultRoot returns the current user's default task root.
func DefaultRoot(env func(string) string) (string, error) {
	if os.Geteuid() == 0 {
		return "/var/lib/dewar/tasks", nil
	}
	if state := env("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "dewar/tasks"), nil
	}
	if home := env("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".local/state/dewar/tasks"), nil
	}
	return "", errors.New("cannot determine the task root: specify --root, or set DEWAR_ROOT, XDG_STATE_HOME or HOME")
}

// DefaultMesosRoot is the work directory of Mesos agents installed from packages.
const DefaultMesosRoot = "/var/lib/mesos"

// MesosRoot returns the work directory of this host's Mesos agent: override, DEWAR_MESOS_ROOT,
// or the default, in that order. The directory need not exist.
func MesosRoot(override string, env func(string) string) string {
	return cmp.Or(override, env("DEWAR_MESOS_ROOT"), DefaultMesosRoot)
}
