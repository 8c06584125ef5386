package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Config configures Run. Dir, ShimBinary and SupervisorBinary are required.
type Config struct {
	Dir              task.Dir  // absolute
	ShimBinary       string    // absolute; started when no shim is running
	SupervisorBinary string    // absolute; the binary that the shim keeps running
	Version          string    // supervisor version, recorded in the journal
	Path             string    // fallback PATH for processes; defaults to sandbox.DefaultPath
	Lang, TZ         string    // fallback LANG and TZ; unset if empty
	Log              io.Writer // the supervisor's own log, one message per line; may be nil

	// ContainerBinary is the absolute path of dewar-container, which sets up task isolation. If
	// empty, container.Find locates it.
	ContainerBinary string

	// SecretsDir is the absolute path of the secrets directory. It defaults to
	// sandbox.DefaultSecretsDir.
	SecretsDir string

	// CheckSuccessor checks whether the currently installed binary can take over the task
	// through a shim with the given protocol version. It returns that binary's version, or ""
	// if it is the running one. The error is shown to the user. If nil, the supervisor is
	// replaced only when it dies.
	CheckSuccessor func(ctx context.Context, protocol int) (version string, err error)

	// Notify lists the host's notification receivers, in addition to the task's. The command
	// runs as the supervisor's user.
	Notify task.Notify

	// Explain returns the output of "dewar why" for the task. If it is nil or fails,
	// notifications contain only the causes recorded in the journal.
	Explain func(context.Context) (string, error)

	// Callbacks reports the task's progress to the caller of Run.
	Callbacks Callbacks

	// MaxSnooze is the maximum duration of a snooze. It defaults to control.MaxSnooze.
	MaxSnooze task.Duration

	// HideTaskLimits keeps the ram and cpu_hard of a new task out of the cgroups of its processes,
	// where language runtimes look for them. The limits are enforced either way.
	HideTaskLimits bool

	// CompactAfter is the number of new records after which the journal is compacted. It
	// defaults to DefaultCompactAfter.
	CompactAfter int

	// Crash, if not nil, is called immediately before and after each journal write and each
	// shim request, and between the steps of a compaction.
	Crash func(point string)
}

// WaitTimeout is how long a supervisor waits for another to release the task's lock, and for a
// shim to start or exit.
const WaitTimeout = 5 * time.Second

// DefaultCompactAfter is the default for Config.CompactAfter.
const DefaultCompactAfter = 4096

// ErrLocked indicates that another supervisor is running the task.
var ErrLocked = errors.New("another supervisor is running this task")

// ErrUsage indicates an invalid invocation that retrying cannot fix.
var ErrUsage = errors.New("invalid usage")

func (c *Config) validate() error {
	var errs []error
	for name, path := range map[string]string{"the task directory": string(c.Dir), "the shim binary": c.ShimBinary, "the supervisor binary": c.SupervisorBinary} {
		if !filepath.IsAbs(path) {
			errs = append(errs, fmt.Errorf("%w: %s must be an absolute path, not %q", ErrUsage, name, path))
		}
	}
	return errors.Join(errs...)
}

// logf writes a line to Log.
func (c *Config) logf(format string, args ...any) {
	if c.Log == nil {
		return
	}
	line := time.Now().UTC().Format(time.RFC3339) + " " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ") + "\n"
	_, _ = c.Log.Write([]byte(line)) // the disk is probably full for now; the journal has the essentials
}

// crashPoint calls Crash if it is set.
func (c *Config) crashPoint(name string) {
	if c.Crash != nil {
		c.Crash(name)
	}
}

// isUnderMesos reports whether the task has the session file, which only an executor creates.
func (c *Config) isUnderMesos() bool {
	_, err := os.Lstat(c.Dir.Session())
	return err == nil
}
