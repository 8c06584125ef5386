// Package launch creates a task's directory, starts the shim (which starts the supervisor),
// wakes a task after a crash or reboot, stops a task whose supervisor does not respond, and
// removes old tasks.
//
// Its input is a bound task (task.Launch) or a task directory. It produces directories and
// processes that outlive the caller. It does not implement the rules for running a task
// (supervisor/machine), read task state (taskdir), or define the requests to a live supervisor
// (supervisor/control).
//
//	Prepare    turns a Request into a bound task; Compare reports how a Request
//	           differs from a launched task
//	CreateDir  creates and locks <root>/<id>+<random>/, writes and syncs task.json,
//	           then renames the directory to <root>/<id>/. A directory named after a
//	           task thus always has a complete task.json, and names are unique
//	Start      runs dewar-shim <dir> -- dewar-executor <dir> in a new session; Wake
//	           does so only if neither a shim nor a supervisor is running. CheckOwner
//	           fails if the caller does not own the directory or task.json is missing
//	StartOver  makes a finished task active again, with its sandbox, ports and ID range
//	Pending    marks a task whose stop is part of a restart or replacement. LockName
//	           serializes those, and LockSwitch orders them with a later stop. RecordRetry
//	           shows other commands why the start is delayed
//	Undo       the file from which an interrupted replacement is undone
//	Deferral   entitles a process to resume a task once there is disk space
//	Call       sends a request to the supervisor, waiting for one that is starting
//	           (inotify, with a deadline)
//	Kill       asks the supervisor to stop a task. If none responds, it calls Shutdown,
//	           which writes the `shutdown` file and sends SIGTERM to the shim
//	Remove     deletes a finished task, such as one that SelectExpired returns. It
//	           acquires both locks first and never follows symlinks
//	Volume     the storage of all tasks with one name, in <root>/.storage. CreateDir, Reset
//	           and StartOver fail while another task has it
//
// A task ID cannot contain the '+' that marks a partial directory, so readers ignore such
// directories. RemovePartial removes those whose creator has exited, and never one that merely
// has a similar name.
package launch
