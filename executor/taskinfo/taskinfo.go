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

// Place is what is known about the place where the task is to run, in addition to the TaskInfo.
type Place struct {
	Hostname    string            // of the agent
	IP          string            // of the agent
	ContainerID string            // of this executor
	Dir         task.Dir          // the task's
	Env         map[string]string // the executor's environment
	User        string            // the user that we run as …
	Root        bool              // … who may run tasks as other users
	At          int64             // wall clock of the LAUNCH, nanoseconds since 1970
	Defaults    Defaults

	// LookUp returns the name of a user that the task may run as, or the reason why it may not;
	// nil: users are not looked up.
	LookUp func(user string) (string, error)
	// Groups says which control groups the task can have here. For task.NoGroups, GroupsWhy is the
	// reason, as the end of a sentence.
	Groups    task.Groups
	GroupsWhy string
	// CheckIsolation returns why a task with isolation cannot have it here; nil: each can.
	CheckIsolation func(*task.Task) error
}

// Request is a task as a framework wants it.
type Request struct {
	Launch task.Launch
	Grace  task.Duration    // for a KILL without a kill policy
	Within task.Duration    // max_completion_time; 0: no limit
	Check  *mesos.CheckInfo // the check whose answers the framework wants; nil: none
	Plain  bool             // a plain command, not a Dewar task

	// Volumes are the persistent volumes. The agent puts them into the task's directory, and the
	// task expects them in its sandbox.
	Volumes []Volume
}

// Volume is a persistent volume of the agent.
type Volume struct {
	Name string // in the task's directory
	ID   string // the agent's id for it: the last element of its path, unless it has a disk of its own
	Disk string // path of the disk that is the whole volume; empty: the volume is a part of a disk
}

const (
	// plainGrace and ownGrace are the default times between the stop signal and the end: for a
	// plain command as with Mesos' own executors, for a Dewar task as for a kill by a user.
	plainGrace = task.Duration(3 * time.Second)
	ownGrace   = task.Duration(60 * time.Second)
)

// Read converts a TaskInfo to a Request. The same arguments always give the same Request. An error is
// a sentence for the framework: why the task is not run; the Request then has everything except the
// Launch.
func Read(info *mesos.TaskInfo, at Place) (Request, error) {
	r := reader{info: info, at: &at, o: Request{Check: info.Check, Plain: info.Command != nil}}
	if err := r.read(); err != nil {
		r.o.Launch = task.Launch{}
		return r.o, fmt.Errorf("run task %s: %w", task.Quote(info.TaskID.Value), err)
	}
	return r.o, nil
}

// reader makes one Request.
type reader struct {
	info *mesos.TaskInfo
	at   *Place
	o    Request
}

func (r *reader) read() error {
	r.launch()
	r.times()
	var err error
	switch {
	case r.o.Plain:
		err = r.command()
	case len(r.info.Data) > 0:
		err = r.assignment()
	default:
		err = errors.New("it says nothing of what to run: give it data, a task of Dewar's, or a command")
	}
	if err == nil {
		err = r.container()
	}
	if err == nil {
		err = r.user()
	}
	if err != nil {
		return err
	}
	if t := &r.o.Launch.Task; t.Isolation == nil && len(t.ImageNames()) > 0 {
		t.Isolation = new(task.ImageIsolation())
	}
	r.persistent()
	return r.validate()
}

// launch fills in the fields that are the same for both kinds of orders.
func (r *reader) launch() {
	id := r.info.TaskID.Value
	l := &r.o.Launch
	*l = task.Launch{
		Version: task.LaunchVersion, ID: task.IDFor(id, sha256.Sum256([]byte(id))),
		Hostname: r.at.Hostname, Owner: r.at.User, Launched: r.at.At, BaseEnv: r.variables(),
		Path: r.at.Env["DEWAR_PATH"], Lang: r.at.Env["LANG"], TZ: r.at.Env["TZ"],
		Groups: r.at.Groups, GroupsWhy: r.at.GroupsWhy,
	}
	if l.ID != id {
		l.KnownAs = id
	}
}

func (r *reader) times() {
	if r.o.Grace = ownGrace; r.o.Plain {
		r.o.Grace = plainGrace
	}
	r.o.Grace = cmp.Or(r.at.Defaults.Grace, r.o.Grace)
	if g := r.info.GetKillPolicy().GetGracePeriod(); g != nil {
		r.o.Grace = max(0, task.Duration(g.Nanoseconds))
	}
	if m := r.info.MaxCompletionTime; m != nil {
		r.o.Within = max(0, task.Duration(m.Nanoseconds))
	}
}

// user determines the user of the task: the one that the task names, else its job's role if we may
// run as that, else ourselves.
func (r *reader) user() error {
	l := &r.o.Launch
	lookUp := r.at.LookUp
	if lookUp == nil {
		lookUp = func(name string) (string, error) { return name, nil }
	}
	l.User = r.at.User
	name := cmp.Or(l.Task.User, r.at.Defaults.User)
	if name == "" && r.at.Root {
		name = l.Job.Role
	}
	names := []*string{&name}
	for i := range l.Task.Processes {
		names = append(names, &l.Task.Processes[i].User)
	}
	for _, name := range names {
		if *name == "" {
			continue
		}
		found, err := lookUp(*name)
		if err != nil {
			return err
		}
		*name = found
	}
	l.User = cmp.Or(name, l.User)
	return nil
}

// validate refuses a task that a later executor process could not read again.
func (r *reader) validate() error {
	if t := &r.o.Launch.Task; t.Isolation.Walled() && r.at.CheckIsolation != nil {
		if err := r.at.CheckIsolation(t); err != nil {
			return fmt.Errorf("it wants an isolation that cannot be had here: %w", err)
		}
	}
	if err := r.o.Launch.Task.Validate().Err(); err != nil {
		return err
	}
	data, err := r.o.Launch.Encode()
	if err != nil {
		return err
	}
	_, err = task.ReadLaunch(data)
	return err
}

// UseImages completes an order with its images, which have been pulled. The launch keeps its user,
// to whom sandbox and volumes belong.
func (o *Request) UseImages(images map[string]task.Image) error {
	l := &o.Launch
	l.Images = images
	l.Task.UseImages(images)
	return cmp.Or(l.Task.CheckCommands(), l.Task.Validate().Err())
}

// OwnRoot reports whether processes of the task see other files than the machine's.
func (o *Request) OwnRoot() bool {
	t := &o.Launch.Task
	return t.Isolation != nil && (t.Isolation.RootFS != "" || len(t.ImageNames()) > 0)
}
