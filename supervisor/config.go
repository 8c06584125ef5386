package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Config configures Run. Dir, ShimBinary and SupervisorBinary are required.
type Config struct {
	Dir              task.Dir  // absolute
	ShimBinary       string    // absolute; started when no shim lives
	SupervisorBinary string    // absolute; the supervisor's program, which that shim keeps running
	Version          string    // of the supervisor, for the journal
	Path             string    // PATH of processes if the launch has none; empty: sandbox.DefaultPath
	Lang, TZ         string    // likewise; empty: not set
	Log              io.Writer // messages about the supervisor itself, one a line; nil: none

	// ContainerBinary is the absolute path of dewar-container, which sets up the
	// isolation of tasks; empty: container.Find looks for it.
	ContainerBinary string

	// SecretsDir is the absolute path of the directory with the secrets of tasks; empty: the
	// constant of that name.
	SecretsDir string

	// AskSuccessor asks the program that is installed now whether it can take the task over,
	// through a shim that speaks this version of its protocol. It returns that
	// program's version, or "" if it is the one that runs. The error is a sentence for
	// the user. nil: the supervisor is replaced only when it dies.
	AskSuccessor func(ctx context.Context, protocol int) (version string, err error)

	// Notify is whom this machine wants to be notified of tasks, beside those whom the task
	// names. The command runs as our own user.
	Notify task.Notify

	// Explain returns what dewar why says of the task. If it is nil or fails, notifications
	// have only the causes that the journal has.
	Explain func(context.Context) (string, error)

	// Callbacks has the callbacks that tell the caller of Run about the task.
	Callbacks Callbacks

	// MostSnooze is the longest time for which users may snooze checks; 0:
	// control.MostSnooze.
	MostSnooze task.Duration

	// CompactAfter is how many records the journal may grow by before it is compacted;
	// 0: DefaultCompactAfter.
	CompactAfter int

	// Crash, if it is not nil, is called just before and just after each write to the
	// journal and each request to the shim.
	Crash func(point string)
}

// Patience is how long a supervisor waits for another one to release the task's lock,
// and for a shim to start or to end.
const Patience = 5 * time.Second

// DefaultCompactAfter is how many records a journal grows by before it is compacted.
const DefaultCompactAfter = 4096

// ErrHeld says that another supervisor drives the task.
var ErrHeld = errors.New("another supervisor runs this task")

// ErrMisuse says that what was asked for can never work.
var ErrMisuse = errors.New("misused")

func (c *Config) check() error {
	var faults []error
	for what, path := range map[string]string{"the task's directory": string(c.Dir), "the shim's program": c.ShimBinary, "the supervisor's program": c.SupervisorBinary} {
		if !filepath.IsAbs(path) {
			faults = append(faults, fmt.Errorf("%w: %s must be an absolute path, not %q", ErrMisuse, what, path))
		}
	}
	return errors.Join(faults...)
}

// log writes a line to Log.
func (c *Config) log(format string, args ...any) {
	if c.Log == nil {
		return
	}
	line := time.Now().UTC().Format(time.RFC3339) + " " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ") + "\n"
	if _, err := c.Log.Write([]byte(line)); err != nil {
		c.Log = nil // most likely the disk is full; the journal has what matters
	}
}

// point calls Crash, if it is set.
func (c *Config) point(name string) {
	if c.Crash != nil {
		c.Crash(name)
	}
}
