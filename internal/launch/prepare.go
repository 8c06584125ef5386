package launch

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/config"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// Request is what a user wants to run.
type Request struct {
	File     *file.File        // the file that was read; nil: run Single
	Single   task.Task         // a task without a file; its templates are expanded, too
	Task     string            // name of the task in a file with several; empty: the only one
	ID       string            // empty: a new id is made
	Ports    map[string]int    // given ports; free ones are taken for the others
	Bindings map[string]string // of template variables
	User     string            // user of the processes; empty: the task's user, else the caller
	BaseEnv  map[string]string
	Sync     bool

	Isolation Isolation // zero: IsolationAuto
	Settings  string    // file with the defaults for tasks of this machine; empty: config.TaskDefaultsFile
}

// Prepare turns a Request into a task that can be launched: all templates are bound, and all users
// exist. Each warning is one line that begins with its subject. Errors are the caller's fault,
// except those that are a *SystemError.
func Prepare(o Request, now time.Time) (l task.Launch, warnings []string, err error) {
	l, seen, err := draft(o, now)
	if err != nil {
		return task.Launch{}, nil, err
	}
	bound, named, err := o.bind(l.All())
	if err != nil {
		return task.Launch{}, nil, err
	}
	l.Task = bound
	if warnings, err = o.unused(named, seen.free); err != nil {
		return task.Launch{}, nil, err
	}
	for _, w := range seen.warnings {
		warnings = append(warnings, fmt.Sprintf("%s:%d:%d: warning: %s", w.File, w.Line, w.Col, w.Sentence))
	}
	if l.User, err = whoRuns(l.Task, o.User); err != nil {
		return task.Launch{}, nil, err
	}
	if l.Groups, l.GroupsWhy, err = o.contained(); err != nil {
		return task.Launch{}, nil, err
	}
	return l, warnings, nil
}

// contained returns the groups that the task gets.
func (o *Request) contained() (task.Groups, string, error) {
	if o.Isolation == IsolationNone {
		return chooseGroups(o.Isolation, host{})
	}
	h, err := lookAtHost()
	if err != nil {
		return "", "", err
	}
	return chooseGroups(o.Isolation, h)
}

// SystemError marks an error that is not the caller's fault.
type SystemError struct{ Err error }

func (e *SystemError) Error() string { return e.Err.Error() }
func (e *SystemError) Unwrap() error { return e.Err }

// draft returns the launch without its task, whose templates need the values in it.
func draft(o Request, now time.Time) (task.Launch, seen, error) {
	s, err := o.look()
	if err != nil {
		return task.Launch{}, seen{}, err
	}
	host, err := os.Hostname()
	if err != nil {
		return task.Launch{}, seen{}, &SystemError{fmt.Errorf("ask for the host's name: %w", err)}
	}
	owner, err := sandbox.LookUp("")
	if err != nil {
		return task.Launch{}, seen{}, &SystemError{err}
	}
	path, err := o.path()
	if err != nil {
		return task.Launch{}, seen{}, err
	}
	l := task.Launch{
		Version: task.LaunchVersion, ID: o.ID, Ports: maps.Clone(o.Ports), Bindings: o.Bindings, Hostname: host,
		Owner: owner.Name, BaseEnv: o.BaseEnv, Launched: now.UnixNano(), Sync: o.Sync,
		Path: path, Lang: os.Getenv("LANG"), TZ: os.Getenv("TZ"),
	}
	if o.File != nil {
		l.SourceFile = o.File.Name
	}
	if l.SourceDir, err = o.sourceDir(); err != nil {
		return task.Launch{}, seen{}, err
	}
	if l.ID == "" {
		l.ID = task.NewID(s.name, now, randomNumber())
	} else if err := task.CheckID(l.ID); err != nil {
		return task.Launch{}, seen{}, err
	}
	slices.Sort(s.free)
	s.free = slices.DeleteFunc(slices.Compact(s.free), func(p string) bool { return l.Ports[p] != 0 })
	free, err := FreePorts(s.free)
	if err != nil {
		return task.Launch{}, seen{}, &SystemError{err}
	}
	if l.Ports == nil {
		l.Ports = map[string]int{}
	}
	maps.Copy(l.Ports, free)
	l.Ports = s.announce.Ports(l.Ports)
	return l, s, nil
}

// path returns the PATH of the task's processes: DEWAR_PATH, else that of the settings file, else
// the default. A file that cannot be parsed is ignored here, because the task's supervisor reports
// it. A file that others may change is refused, because they could choose what the processes
// execute.
func (o *Request) path() (string, error) {
	if said := os.Getenv("DEWAR_PATH"); said != "" {
		return said, nil
	}
	f, err := config.Load(cmp.Or(o.Settings, config.TaskDefaultsFile))
	if errors.Is(err, config.ErrUntrusted) {
		return "", err
	}
	if err != nil {
		return sandbox.DefaultPath, nil
	}
	return cmp.Or(f.Value("path"), sandbox.DefaultPath), nil
}

func randomNumber() uint32 {
	var b [4]byte
	rand.Read(b[:]) // its documentation says that it never fails
	return binary.NativeEndian.Uint32(b[:])
}

// seen is what can be read from an order before anything is bound.
type seen struct {
	name     string   // the task's name
	free     []string // ports that its templates use, and that were not given
	announce *task.Announce
	warnings []file.Error
}

func (o *Request) look() (seen, error) {
	if o.File == nil {
		return seen{name: o.Single.Name, free: o.singlePorts()}, nil
	}
	c, err := o.File.Only(o.Task).Check(o.Bindings)
	if err != nil {
		return seen{}, err
	}
	chosen := &c.Entries[0]
	return seen{chosen.Task.Name, chosen.Ports, chosen.Task.Announce, c.Warnings}, nil
}

// bind returns the task with all variables replaced, and the names of the variables that the
// order's file or command uses.
func (o *Request) bind(all task.Bindings) (t task.Task, named []string, err error) {
	if o.File == nil {
		t, named, err = o.bindSingle(all)
	} else if c, wrong := o.File.Only(o.Task).Bind(all); wrong != nil {
		err = wrong
	} else {
		t, named = c.Entries[0].Task, c.Variables
	}
	if err == nil {
		err = o.settleCwd(&t)
	}
	return t, named, err
}

// whoRuns returns the user of the task's processes. All users that the task names are checked now,
// because a missing one would later be a process that cannot be started.
func whoRuns(t task.Task, given string) (string, error) {
	name := given
	if name == "" {
		name = t.User
	}
	user, err := sandbox.LookUp(name)
	if err != nil {
		return "", err
	}
	for _, p := range t.Processes {
		if p.User == "" {
			continue
		}
		if _, err := sandbox.LookUp(p.User); err != nil {
			return "", fmt.Errorf("process %s: %w", task.Quote(p.Name), err)
		}
	}
	return user.String(), nil
}
