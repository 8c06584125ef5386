package deploy

import (
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
)

// DefaultAtomicTimeout is the default Timeout of an atomic deployment.
const DefaultAtomicTimeout = 10 * time.Minute

// Deployer performs one deployment. Its pointers are not sent to the worker.
type Deployer struct {
	Options

	// Replace and GoBack set these two.
	Replaces   bool   // waits print their progress even without a terminal
	PreviousID string // the task that a user can go back to, or ""

	IO         *cmdio.IOStreams    `json:"-"`
	Finder     *taskctl.Finder     `json:"-"`
	Controller *taskctl.Controller `json:"-"`
	Images     *images.Puller      `json:"-"` // nil in the worker

	Result Result `json:"-"` // see PrintResult

	plan            *plan    // set by Deploy
	advised         task.Dir // the task about which reportWait has printed its advice
	explainedCause  string   // of the last failure that explain has printed
	explainedOutput string   // the quotation that belongs to explainedCause, or ""
	hasStopped      bool     // ReplaceInForeground has stopped an active task
}

// Options say how far a deployment follows the new task. Each has a flag of the same name.
type Options struct {
	// Wait waits until the task is ready. A task that fails to become so is left as it is.
	Wait bool

	// Atomic also holds a trial, and undoes a release that fails. It requires Wait and Timeout.
	Atomic bool

	// Timeout limits the wait and the trial together, from the start of the new task. 0 is no limit.
	Timeout time.Duration

	// Watch is the length of a watch in the trial.
	Watch time.Duration

	// JSON prints the new task as JSON instead of its ID. With Atomic, it leaves that to PrintResult.
	JSON bool

	// Force makes Deploy replace an unchanged task.
	Force bool

	// DryRun makes Deploy print its plan instead.
	DryRun bool
}
