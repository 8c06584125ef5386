package taskinfo

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// Host describes the host and container in which the task will run.
type Host struct {
	Hostname   string            // of the agent
	IP         string            // of the agent
	Dir        task.Dir          // task directory
	Env        map[string]string // the executor's environment
	User       string            // the user that the executor runs as
	Root       bool              // the executor may run tasks as other users
	LaunchedAt int64             // wall clock of the LAUNCH, nanoseconds since 1970
	Defaults   Defaults

	// LookupUser returns the name of a user that the task may run as, or an error if it may not. If
	// nil, users are not looked up.
	LookupUser func(user string) (string, error)
	// StoragePaths returns the values of the variables of a task's storage, by name.
	StoragePaths func(*task.Task) map[string]string
	// CheckIsolation, if not nil, returns an error if the task's isolation is unavailable on
	// this host.
	CheckIsolation func(*task.Task) error
}

// Request is a framework's request to run a task.
type Request struct {
	Launch     task.Launch
	Grace      task.Duration    // the TaskInfo's kill policy, or the executor's stop-timeout; see DeclaredGrace
	FixedGrace bool             // finalization_wait does not extend Grace
	MaxRuntime task.Duration    // max_completion_time; 0: no limit
	MaxDisk    task.Size        // disk allocated to the task and its executor; 0: none
	Check      *mesos.CheckInfo // the check whose results the framework receives, or nil
	Plain      bool             // a plain command, not a Dewar task

	ShutdownDelay   task.Duration // between a KILL without a kill policy and the stop of the task
	PromptReadiness bool          // see task.Assignment

	// Volumes are the persistent volumes. The agent puts them into the task's directory, and the
	// task expects them in its sandbox.
	Volumes []Volume

	// Storage lists the persistent volumes of the task's storage, which are not in Volumes.
	Storage []StorageVolume
}

// StorageVolume is the persistent volume of a storage entry.
type StorageVolume struct {
	Entry    task.Storage
	ID       string // the persistence ID
	Identity string // of its directory: first as assigned, then as the executor has found it; "" if unknown
}

// Volume is a persistent volume of the agent.
type Volume struct {
	Name string // in the task's directory
	ID   string // the agent's ID for the volume: the last element of its path, unless it is a whole disk
	Disk string // path of the disk if the volume is a whole disk, otherwise empty
}

const (
	// plainGrace and defaultGrace are the default grace periods after the stop signal. A plain
	// command gets the same as with Mesos' own executors, a Dewar task the same as with dewar kill.
	plainGrace   = task.Duration(3 * time.Second)
	defaultGrace = task.Duration(60 * time.Second)
)

// Read converts a TaskInfo to a Request. It is deterministic. An error tells the framework why
// the task is rejected; the Request then has everything except the Launch.
func Read(info *mesos.TaskInfo, host Host) (Request, error) {
	r := reader{info: info, host: &host, req: Request{MaxDisk: allocatedDisk(info), Check: info.Check, Plain: info.Command != nil}}
	if err := r.read(); err != nil {
		r.req.Launch = task.Launch{}
		return r.req, fmt.Errorf("cannot run task %s: %w", task.Quote(info.TaskID.Value), err)
	}
	return r.req, nil
}

// reader builds one Request.
type reader struct {
	info *mesos.TaskInfo
	host *Host
	req  Request

	identities map[string]string // see task.Assignment.Volumes
}

func (r *reader) read() error {
	r.initLaunch()
	r.readTimeouts()
	var err error
	switch {
	case r.req.Plain:
		err = r.readCommand()
	case len(r.info.Data) > 0:
		err = r.readAssignment()
	default:
		err = errors.New("the TaskInfo has neither a command nor a Dewar task in data")
	}
	if err == nil {
		err = r.readContainer()
	}
	if err == nil {
		err = r.resolveUser()
	}
	if err != nil {
		return err
	}
	if t := &r.req.Launch.Task; t.Isolation == nil && len(t.ImageNames()) > 0 {
		t.Isolation = new(task.ImageIsolation())
	}
	if err := r.readPersistentVolumes(); err != nil {
		return err
	}
	return r.validate()
}

// initLaunch fills in the fields that are common to both kinds of requests.
func (r *reader) initLaunch() {
	id := r.info.TaskID.Value
	l := &r.req.Launch
	*l = task.Launch{
		Version: task.LaunchVersion, ID: task.IDFor(id, sha256.Sum256([]byte(id))),
		Hostname: r.host.Hostname, Owner: r.host.User, Launched: r.host.LaunchedAt, BaseEnv: r.baseEnv(),
		Path: r.host.Env["DEWAR_PATH"], Lang: r.host.Env["LANG"], TZ: r.host.Env["TZ"],
		ShortTmpDir: true,
	}
	if l.ID != id {
		l.KnownAs = id
	}
}

func (r *reader) readTimeouts() {
	r.req.Grace = defaultGrace
	if r.req.Plain {
		r.req.Grace = plainGrace
	}
	r.req.Grace = cmp.Or(r.host.Defaults.Grace, r.req.Grace)
	if g := r.info.GetKillPolicy().GetGracePeriod(); g != nil {
		r.req.Grace = max(0, task.Duration(g.Nanoseconds))
		r.req.FixedGrace = true
	}
	if m := r.info.MaxCompletionTime; m != nil {
		r.req.MaxRuntime = max(0, task.Duration(m.Nanoseconds))
	}
}

// resolveUser determines the task's user: the one that the task names, else its job's role if
// the executor runs as root, else the executor's own user.
func (r *reader) resolveUser() error {
	l := &r.req.Launch
	lookup := r.host.LookupUser
	if lookup == nil {
		lookup = func(name string) (string, error) { return name, nil }
	}
	l.User = r.host.User
	name := cmp.Or(l.Task.User, r.host.Defaults.User)
	if name == "" && r.host.Root {
		name = l.Job.Role
	}
	names := []*string{&name}
	for i := range l.Task.Processes {
		names = append(names, &l.Task.Processes[i].User)
	}
	for i := range l.Task.Storage {
		names = append(names, &l.Task.Storage[i].User)
	}
	for _, name := range names {
		if *name == "" {
			continue
		}
		found, err := lookup(*name)
		if err != nil {
			return err
		}
		*name = found
	}
	l.User = cmp.Or(name, l.User)
	return nil
}

// validate rejects a task that cannot run here or that a later executor process could not read
// back.
func (r *reader) validate() error {
	if t := &r.req.Launch.Task; t.Isolation.Enabled() && r.host.CheckIsolation != nil {
		if err := r.host.CheckIsolation(t); err != nil {
			return fmt.Errorf("the requested isolation is not available on this host: %w", err)
		}
	}
	if err := r.req.Launch.Task.Validate().Err(); err != nil {
		return err
	}
	data, err := r.req.Launch.Encode()
	if err != nil {
		return err
	}
	_, err = task.ReadLaunch(data)
	return err
}

// UseImages completes the request with its pulled images. The launch keeps its user, who owns
// the sandbox and volumes.
func (r *Request) UseImages(images map[string]task.Image) error {
	l := &r.Launch
	l.Images = images
	l.Task.UseImages(images)
	return cmp.Or(l.Task.CheckCommands(), l.Task.Validate().Err())
}

// DeclaredGrace returns the grace period for a KILL without a kill policy.
func (r *Request) DeclaredGrace() task.Duration {
	if r.FixedGrace {
		return r.Grace
	}
	return max(r.Grace, r.Launch.Task.FinalizationWait)
}

// HasRootFS reports whether the task has its own root file system.
func (r *Request) HasRootFS() bool {
	t := &r.Launch.Task
	return t.Isolation != nil && (t.Isolation.RootFS != "" || len(t.ImageNames()) > 0)
}
