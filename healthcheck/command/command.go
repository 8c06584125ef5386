package command

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// Place is the surroundings in which a command runs: those of a run, or of the task as a whole.
type Place struct {
	// Spec is that of the run, without isolation: user, directory, environment, umask, limits and
	// priorities. Its command, logs, socket and groups are ignored.
	Spec shim.Spec
	Main int    // pid of the run's main process, passed as DEWAR_PID; 0: there is none
	Run  string // directory of the run whose isolation the command enters; empty: no isolation

	// Behind, unless nil, returns the value for Run before each execution, from any goroutine. It
	// is used for the task as a whole, which shares the isolation of whichever run is live.
	Behind func() (run string, err error)
}

// Command is the command to run. Exactly one of Shell and Argv is set.
type Command struct {
	Place
	Name  string   // of its group, at most 200 bytes; a command waits until the previous one with the same name is gone
	Shell string   // run by /bin/bash -c
	Argv  []string // executed without a shell
	Env   []string // NAME=value, added to the environment of Place, or replacing entries of it
	Input []byte   // what it can read from stdin
	Keep  int      // bytes to keep of the end of its output; 0: 4096
}

// Result is how a command ended.
type Result struct {
	Exit   int            // exit status, or -1: then see Signal, Late, Cut or Why
	Signal syscall.Signal // signal that ended it, except ours at the deadline; else 0
	Late   bool           // it was killed because its time was over
	Cut    bool           // it was killed because the runner or the asker was closed
	Memory int64          // one of its processes was killed for lack of memory, at this limit in bytes; else 0

	Starved string // it failed, and this kept it from running in that time; else empty

	Why  string // why it was not executed, a sentence; empty: it was
	Ours bool   // with Why: the cause is not the command, and another attempt may succeed
	Gone bool   // with Why: the program does not exist or is not executable

	Output []byte        // the end of stdout and stderr, interleaved as written
	Took   time.Duration // until its main process ended, or its time was over
	Held   time.Duration // part of Took in which it waited for processes of earlier commands to die
}

// OK says that the command ended with exit status 0.
func (r Result) OK() bool { return r.Exit == 0 }

// mark is the beginning of the environment variable by which a command's processes are found.
const mark = "DEWAR_COMMAND="

// spec returns the Spec with which the command is forked.
func (c *Command) spec(container string) (shim.Spec, error) {
	argv, err := sandbox.Command(task.Process{Name: c.Name, Cmdline: c.Shell, Argv: c.Argv})
	if err != nil {
		return shim.Spec{}, &shim.Failure{Sentence: err.Error(), Errno: syscall.ENOENT, Command: true}
	}
	run := c.Run
	if c.Behind != nil {
		if run, err = c.Behind(); err != nil {
			return shim.Spec{}, err
		}
	}
	s := c.Spec
	s.Args, s.Counts, s.Group, s.Joins = argv, nil, "", nil
	extra := slices.Concat([]string{mark + c.Name}, c.Env)
	if run == "" {
		if c.Main > 0 {
			extra = append(extra, "DEWAR_PID="+strconv.Itoa(c.Main))
		}
		s.Env = with(without(s.Env, "NOTIFY_SOCKET"), extra) // a check must not report that the process is ready
		return s, nil
	}
	if container == "" {
		return s, errors.New("there is no dewar-container")
	}
	const builderUmask = 0o022
	s.Args = slices.Concat([]string{container, "enter", "--beside", run}, extra, []string{"--"}, argv)
	s.Env = with(marks(s.Env), extra[:1])
	if os.Geteuid() == 0 {
		s.UID, s.GID, s.Groups, s.User = 0, 0, nil, "root"
	}
	s.Umask, s.NoNewPrivs, s.Cwd = builderUmask, false, "/"
	s.Rlimits, s.Capped = nil, nil
	return s, nil
}

// with returns an environment in which some entries are added, or replace those with the same
// names.
func with(env, some []string) []string {
	out := slices.Clone(env)
	for _, e := range some {
		name, _, _ := strings.Cut(e, "=")
		out = append(without(out, name), e)
	}
	return out
}

func without(env []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool { return strings.HasPrefix(e, name+"=") })
}

// marks returns the variables by which the task's processes are found.
func marks(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool { return !strings.HasPrefix(e, "DEWAR_") })
}

// notExecuted returns the result of a command that was not executed.
func (c *Command) notExecuted(err error) Result {
	r := Result{Exit: -1, Why: err.Error(), Ours: true}
	if f := (*shim.Failure)(nil); errors.As(err, &f) && f.Command && !isOutOfResources(err) {
		r.Ours = false
		r.Gone = slices.Contains(hopeless, f.Errno) && !c.mayAppear()
	}
	return r
}

// hopeless are the errors of execve(2) for a program that does not exist or cannot be executed.
var hopeless = []syscall.Errno{syscall.ENOENT, syscall.ENOTDIR, syscall.EACCES, syscall.ENOEXEC, syscall.EISDIR, syscall.ELOOP}

// isOutOfResources says that an error is due to a lack of resources on our side.
func isOutOfResources(err error) bool {
	return slices.ContainsFunc([]error{syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EINTR},
		func(short error) bool { return errors.Is(err, short) })
}

// mayAppear says that the task itself may still create the program, because it is in the sandbox.
func (c *Command) mayAppear() bool {
	if len(c.Argv) == 0 {
		return false
	}
	inSandbox := func(path string) bool {
		return !filepath.IsAbs(path) || strings.HasPrefix(filepath.Clean(path)+"/", filepath.Clean(c.Spec.Cwd)+"/")
	}
	if strings.Contains(c.Argv[0], "/") {
		return inSandbox(c.Argv[0])
	}
	for _, e := range with(c.Spec.Env, c.Env) {
		if path, ok := strings.CutPrefix(e, "PATH="); ok {
			return slices.ContainsFunc(strings.Split(path, ":"), inSandbox)
		}
	}
	return false
}

// wallWords is the beginning of dewar-container's message, with exit status 111, if it has not
// executed a command.
const wallWords = "dewar-container: "

func (c *Command) isolated() bool { return c.Run != "" || c.Behind != nil }

// isolatedResult corrects the result of an isolated command that dewar-container could not execute.
func (c *Command) isolatedResult(r Result) Result {
	const systemFailed = 111
	if !c.isolated() || r.Exit != systemFailed {
		return r
	}
	lines := strings.Split(strings.TrimSpace(string(r.Output)), "\n")
	why, ok := strings.CutPrefix(lines[len(lines)-1], wallWords)
	if !ok {
		return r
	}
	err := errors.New(why)
	for _, errno := range hopeless {
		// strerror(3) begins with a capital letter
		if strings.HasPrefix(why, "execute ") && strings.HasSuffix(strings.ToLower(why), strings.ToLower(errno.Error())) {
			err = &shim.Failure{Sentence: why, Errno: errno, Command: true}
		}
	}
	out := c.notExecuted(err)
	out.Took = r.Took
	return out
}

// lateBy is how long after its deadline a result may arrive.
const lateBy = 40 * time.Millisecond

// stdin returns the descriptor from which the command reads its Input, and a function that closes
// it. Without an Input the descriptor is -1.
func (c *Command) stdin() (fd int, closeIt func(), err error) {
	if len(c.Input) == 0 {
		return -1, func() {}, nil
	}
	fd, err = unix.MemfdCreate("stdin", unix.MFD_CLOEXEC)
	if err != nil {
		return -1, nil, fmt.Errorf("make the input of a command: %w", err)
	}
	if _, err = unix.Pwrite(fd, c.Input, 0); err != nil {
		return -1, nil, errors.Join(fmt.Errorf("write the input of a command: %w", err), unix.Close(fd))
	}
	return fd, func() { _ = unix.Close(fd) }, nil
}

// newPipe returns the pipe for the command's output. Its write end belongs to the command's user,
// so that the command can open /dev/stdout.
func newPipe(uid, gid int) (ours, theirs *os.File, err error) {
	var p [2]int
	if err := syscall.Pipe2(p[:], syscall.O_CLOEXEC); err != nil {
		return nil, nil, fmt.Errorf("make a pipe: %w", err)
	}
	ours, theirs = nil, os.NewFile(uintptr(p[1]), "output")
	if err = syscall.SetNonblock(p[0], true); err == nil && os.Geteuid() == 0 {
		err = syscall.Fchown(p[1], uid, gid)
	}
	ours = os.NewFile(uintptr(p[0]), "output")
	if err != nil {
		ours.Close()
		theirs.Close()
		return nil, nil, fmt.Errorf("get a pipe ready: %w", err)
	}
	return ours, theirs, nil
}
