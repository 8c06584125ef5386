package task

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Dir is the path of one task's directory. Its methods return the paths of what is
// inside; none of them accesses the file system.
//
//	task.json              the task as launched (Launch)
//	journal                every event, framed and checksummed
//	journal.cut            a torn tail that was cut off the journal
//	session                what a Mesos agent wants, and which updates it was sent
//	session.cut, session.damaged   a torn tail of it, and one that could not be read further
//	lock                   which supervisor drives the task (POSIX record lock)
//	control.sock           the supervisor's socket for the CLI
//	shim.lock, shim.sock   held by the shim while it lives; its socket for the supervisor
//	shutdown               a pending request to end the task
//	brain-failing          why the supervisor keeps failing; written by the shim
//	brain.log              what the supervisors wrote to stderr
//	executor.yaml          the machine's file of that name as a supervisor last read it; absent if that was empty
//	console                what the shim wrote to stdout: the logs of processes with destination console
//	groups                 where the task's control groups are, or why there are none
//	disk                   the size of the sandbox when it was last counted, or the project by which the kernel counts it
//	announced              the node in ZooKeeper that announces the task; absent if there is none
//	notified               of which condition of the task people were notified last; absent if of none
//	agent-away             empty; exists while the Mesos agent cannot be reached by the executor
//	ids                    its range of ids, with users: private
//	network, network.sock  the pasta of a private network, and where runs ask for it
//	members, members.lock  whose namespaces the task's runs share; dewar-container's
//	rootfs                 the task's own root file system, if it was a tar, or what was written into images; dewar-container's
//	rootfs.part, rootfs.lock
//	runs/<process>/<n>/    spec and status of one run, and its isolation
//	runs/<process>/<n>/evidence/<why>/   its state when it was killed for health, hung, or crashed
//	sandbox/               the processes' working directory
//	sandbox/.logs/<process>/<n>/stdout, stderr
//	sandbox/.logs/<process>/latest       a link to the logs of the newest run
type Dir string

func (d Dir) join(name string) string { return filepath.Join(string(d), name) }

func (d Dir) TaskJSON() string     { return d.join("task.json") }
func (d Dir) Journal() string      { return d.join("journal") }
func (d Dir) Session() string      { return d.join("session") }
func (d Dir) Lock() string         { return d.join("lock") }
func (d Dir) ControlSock() string  { return d.join("control.sock") }
func (d Dir) ShimLock() string     { return d.join("shim.lock") }
func (d Dir) ShimSock() string     { return d.join("shim.sock") }
func (d Dir) Shutdown() string     { return d.join("shutdown") }
func (d Dir) BrainFailing() string { return d.join("brain-failing") }
func (d Dir) BrainLog() string     { return d.join("brain.log") }
func (d Dir) Settings() string     { return d.join("executor.yaml") }
func (d Dir) Console() string      { return d.join("console") }
func (d Dir) Groups() string       { return d.join("groups") }
func (d Dir) DiskUsage() string    { return d.join("disk") }
func (d Dir) Announced() string    { return d.join("announced") }
func (d Dir) Notified() string     { return d.join("notified") }
func (d Dir) AgentAway() string    { return d.join("agent-away") }
func (d Dir) Sandbox() string      { return d.join("sandbox") }
func (d Dir) Runs() string         { return d.join("runs") }

// Run returns the directory of one run.
func (d Dir) Run(r RunID) string { return d.join(r.Dir()) }

// Spec returns the file that describes what a run executes.
func (d Dir) Spec(r RunID) string { return filepath.Join(d.Run(r), "spec") }

// Status returns the file that holds the state and result of a run.
func (d Dir) Status(r RunID) string { return filepath.Join(d.Run(r), "status") }

// Logs returns the directory of a run's stdout and stderr.
func (d Dir) Logs(r RunID) string { return d.join(r.LogDir()) }

// inDir lists everything that Dewar creates directly inside a task's directory.
var inDir = []string{
	"task.json", "journal", "session", "lock", "control.sock", "shim.lock", "shim.sock", "shutdown", "brain-failing",
	"brain.log", "executor.yaml", "console", "groups", "disk", "announced", "notified", "agent-away", "members", "network", "network.sock", "rootfs", "runs", "sandbox",
	"status.spare", // files for the statuses of future runs, numbered
}

// besides lists the suffixes of files that may exist beside one of inDir: its
// replacement, an old version, or a lock.
var besides = []string{".new", ".next", ".part", ".cut", ".mended", ".ended", ".damaged", ".quarantined", ".lock"}

// IsInDir reports whether Dewar may create something of this name directly inside a
// task's directory, including temporary files and those that are kept after damage.
func IsInDir(name string) bool {
	if slices.Contains(inDir, name) {
		return true
	}
	ending := filepath.Ext(name)
	_, notNumbered := strconv.ParseUint(strings.TrimPrefix(ending, "."), 10, 32)
	return ending != "" && (notNumbered == nil || slices.Contains(besides, ending)) && IsInDir(strings.TrimSuffix(name, ending))
}

// RunID identifies one run of one process of a task.
type RunID struct {
	Process string `json:"process"`
	Run     int    `json:"run"`
}

func (r RunID) String() string { return r.Process + "/" + strconv.Itoa(r.Run) }

// Dir returns the run's directory, relative to the task's.
func (r RunID) Dir() string { return "runs/" + r.String() }

// LogDir returns the directory of the run's logs, relative to the task's.
func (r RunID) LogDir() string { return "sandbox/.logs/" + r.String() }

// EvidenceDir returns the directory for evidence about the run, relative to the task's
// directory. why is the reason as a word, such as "stop-timeout".
func (r RunID) EvidenceDir(why string) string { return r.Dir() + "/evidence/" + why }
