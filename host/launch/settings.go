package launch

import (
	"context"
	"errors"
	"io/fs"
	"os/exec"
	"strings"
	"time"

	"github.com/dewarhq/dewar/program/config"
)

// SettingsProblems returns the errors in a settings file because of which a supervisor would ignore
// all of it, including its notifications. A file that this user may not read is meant for root, and
// has none.
func (p Programs) SettingsProblems(ctx context.Context, path string) []string {
	const timeout = 10 * time.Second
	file, err := config.Load(path)
	isEmpty := err == nil && len(file.Entries) == 0
	if isEmpty || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// Only the supervisor knows its settings. One that is too old or cannot run prints nothing.
	output, _ := exec.CommandContext(ctx, p.Supervisor, "--check-config", "--config", path).Output()
	return strings.FieldsFunc(string(output), func(r rune) bool { return r == '\n' })
}
