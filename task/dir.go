package task

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Dir is the path of one task's directory. Its methods return the paths of the entries; none of
// them accesses the file system.
//
//	task.json              the task as launched (Launch)
//	journal                every event, framed and checksummed
//	journal.cut            a torn tail that was truncated from the journal
//	journal.next, session.next   space in which the file is compacted on a full disk; removed at the end
//	session                the Mesos agent's requests and the updates sent to it
//	session.cut, session.damaged   its torn tail, and a session that could not be read to the end
//	lock                   held by the supervisor that runs the task (POSIX record lock)
//	control.sock           the supervisor's socket for the CLI
//	shim.lock, shim.sock   held by the running shim; its socket for the supervisor
//	shutdown               a pending request to stop the task
//	.pending-start         locked by a restart or replacement in progress; a stop removes it
//	brain-failing          why the supervisor keeps failing; written by the shim
//	brain.log              the supervisors' stderr
//	executor.yaml          the host's settings file as a supervisor last read it; absent if that was empty
//	console                the shim's stdout: the logs of processes with destination console
//	groups                 the location of the task's cgroups, or why there are none
//	disk                   the last measured size of the sandbox, or its quota project
//	announced              the ZooKeeper node that announces the task; absent if there is none
//	notified               the task condition in the last notification; absent if none was sent
//	agent-away             exists while the executor is disconnected; empty unless the Mesos agent has forgotten it
//	ids                    the task's ID range, with users: private
//	.users                 the IDs of the task's users, on a host with a directory such as LDAP
//	network, network.sock  the pasta process of a private network, and the socket on which runs request it
//	members, members.lock  the processes whose namespaces the task's runs share; owned by dewar-container
//	rootfs                 the root file system extracted from a tar, or the writable layers of images; owned by dewar-container
//	rootfs.part, rootfs.lock
//	.files/<n>             the files with an absolute path, which are mounted
//	.artifacts             artifacts that are being unpacked; owned by dewar-image
//	.digests               the sha256 of each artifact, one per line, if the task does not specify all of them
//	dewar-storage-<name>   a symlink to the task's storage, or its mount point
//	dewar-storage-<name>.id   the identity of the storage's directory at its last use
//	runs/<process>/<n>/    spec, status and isolation of one run
//	runs/<process>/<n>/evidence/<reason>/   the run's state when it failed a check, hung, or crashed
//	sandbox/               the processes' working directory
//	sandbox/.logs/<process>/<n>/stdout, stderr
//	sandbox/.logs/<process>/latest       a link to the logs of the newest run
type Dir string

func (d Dir) join(name string) string { return filepath.Join(string(d), name) }

func (d Dir) TaskJSON() string          { return d.join("task.json") }
func (d Dir) Journal() string           { return d.join("journal") }
func (d Dir) Session() string           { return d.join("session") }
func (d Dir) Lock() string              { return d.join("lock") }
func (d Dir) ControlSock() string       { return d.join("control.sock") }
func (d Dir) ShimLock() string          { return d.join("shim.lock") }
func (d Dir) ShimSock() string          { return d.join("shim.sock") }
func (d Dir) Shutdown() string          { return d.join("shutdown") }
func (d Dir) PendingStart() string      { return d.join(".pending-start") }
func (d Dir) SupervisorFailing() string { return d.join("brain-failing") }
func (d Dir) SupervisorLog() string     { return d.join("brain.log") }
func (d Dir) Settings() string          { return d.join("executor.yaml") }
func (d Dir) Console() string           { return d.join("console") }
func (d Dir) Cgroups() string           { return d.join("groups") }
func (d Dir) DiskUsage() string         { return d.join("disk") }
func (d Dir) Announced() string         { return d.join("announced") }
func (d Dir) Notified() string          { return d.join("notified") }
func (d Dir) AgentDisconnected() string { return d.join("agent-away") }
func (d Dir) Digests() string           { return d.join(".digests") }
func (d Dir) Users() string             { return d.join(".users") }
func (d Dir) Sandbox() string           { return d.join("sandbox") }
func (d Dir) Runs() string              { return d.join("runs") }

// UndoFilePrefix begins the name of every UndoFile. It is not valid in a task ID.
const UndoFilePrefix = ".undo-"

// UndoFile returns the file next to d that exists while l replaces another task and has not been
// ready yet. The two tasks may have the same ID.
func (l *Launch) UndoFile(d Dir) string {
	return filepath.Join(filepath.Dir(string(d)), UndoFilePrefix+l.ID+"-"+strconv.FormatInt(l.Launched, 10))
}

// Run returns the directory of one run.
func (d Dir) Run(r RunID) string { return d.join(r.Dir()) }

// Spec returns the file that describes what a run executes.
func (d Dir) Spec(r RunID) string { return filepath.Join(d.Run(r), "spec") }

// Status returns the file that holds the state and result of a run.
func (d Dir) Status(r RunID) string { return filepath.Join(d.Run(r), "status") }

// Logs returns the directory of a run's stdout and stderr.
func (d Dir) Logs(r RunID) string { return d.join(r.LogDir()) }

// MountedFilesDir is the entry of a task's directory that holds the files with an absolute path.
// It is outside the sandbox, so that the task cannot replace the source of a mount.
const MountedFilesDir = ".files"

// dirEntries lists everything that Dewar creates directly inside a task's directory.
var dirEntries = []string{
	"task.json", "journal", "session", "lock", "control.sock", "shim.lock", "shim.sock", "shutdown", "brain-failing",
	"brain.log", "executor.yaml", "console", "groups", "disk", "announced", "notified", "agent-away", "ids", "members", "network", "network.sock", "rootfs", "runs", "sandbox",
	".pending-start", ".artifacts", ".digests", ".users", MountedFilesDir,
	"status.spare", // files for the statuses of future runs, numbered
}

// siblingSuffixes lists the suffixes of files that may exist next to one of dirEntries: its
// replacement, an old version, or a lock.
var siblingSuffixes = []string{".new", ".next", ".part", ".cut", ".mended", ".ended", ".damaged", ".quarantined", ".lock"}

// IsInDir reports whether Dewar may create something of this name directly inside a
// task's directory, including temporary files and those that are kept after damage.
func IsInDir(name string) bool {
	if slices.Contains(dirEntries, name) || strings.HasPrefix(name, storagePrefix) {
		return true
	}
	ext := filepath.Ext(name)
	_, parseErr := strconv.ParseUint(strings.TrimPrefix(ext, "."), 10, 32)
	return ext != "" && (parseErr == nil || slices.Contains(siblingSuffixes, ext)) && IsInDir(strings.TrimSuffix(name, ext))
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
// directory. reason is a single word, such as "stop-timeout".
func (r RunID) EvidenceDir(reason string) string { return r.Dir() + "/evidence/" + reason }
