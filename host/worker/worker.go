package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
)

// StepName is the first argument of a worker. The others are the operation, the number of locks,
// and the stage.
const StepName = "__worker"

// programName is the first word of a worker's command line.
const programName = "dewar"

// A worker is started through an intermediate process, whose exit orphans it.
const stageFork, stageWork = "fork", "work"

// firstFD is the descriptor for messages. The locks follow.
const firstFD = 3

// message is the worker's output or, if Done is set, its result.
type message struct {
	Stdout, Stderr string

	Done     bool
	Status   int
	Error    string
	Response json.RawMessage `json:",omitempty"`
}

// input is what a worker reads from stdin.
type input struct {
	Verbose bool
	Request any
}

// An Operation is a request that a worker can carry out. Its exported fields are sent to the worker.
type Operation interface {
	// Run returns the response and the error for the caller of Call.
	Run(ctx context.Context, streams *cmdio.IOStreams) (response any, err error)
}

// Call runs an operation in a new worker, and returns its error with the same exit status. The
// response is decoded even then, unless it is nil. Call closes locks; the worker holds them until it
// is done.
func Call(streams *cmdio.IOStreams, name string, op Operation, response any, locks ...*os.File) error {
	stdin, requests, inErr := os.Pipe()
	messages, out, outErr := os.Pipe()
	defer requests.Close()
	defer messages.Close()
	files := append([]*os.File{out}, locks...)
	err := errors.Join(inErr, outErr)
	if err == nil {
		err = command(name, stageFork, stdin, files).Run()
	}
	closeAll(append(files, stdin))
	if err == nil { // the worker does nothing without a complete request
		err = json.NewEncoder(requests).Encode(input{Verbose: streams.Verbose, Request: op})
	}
	if err != nil {
		return fmt.Errorf("start the %s: %w", name, err)
	}
	return relay(streams, name, json.NewDecoder(messages), response)
}

func command(name, stage string, stdin *os.File, files []*os.File) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", StepName, name, strconv.Itoa(len(files)-1), stage)
	cmd.Args[0] = programName
	cmd.Env = launch.DetachedEnv(os.Environ())
	cmd.Stdin = stdin
	cmd.ExtraFiles = files
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// relay prints a worker's output and returns its result.
func relay(streams *cmdio.IOStreams, name string, messages *json.Decoder, response any) error {
	var printErr error
	for {
		var m message
		if err := messages.Decode(&m); err != nil {
			return fmt.Errorf(`the process that performs the %s exited unexpectedly (%w); see "dewar status"`, name, err)
		}
		if m.Stdout != "" {
			printErr = errors.Join(printErr, streams.PrintRaw(m.Stdout))
		}
		if m.Stderr != "" {
			io.WriteString(streams.ErrOut, m.Stderr)
		}
		if !m.Done {
			continue
		}
		if response != nil && m.Response != nil { // a released command gets none
			if err := json.Unmarshal(m.Response, response); err != nil {
				return fmt.Errorf("read the result of the %s: %w", name, err)
			}
		}
		if m.Status != cmdio.ExitSuccess {
			return &cmdio.ExitError{Code: m.Status, Err: errors.New(m.Error)}
		}
		return printErr
	}
}

// Main runs a worker and returns its exit status. args are the arguments after StepName, and
// operations holds an empty request for each name.
func Main(args []string, operations map[string]Operation) int {
	if len(args) != 3 || operations[args[0]] == nil {
		return cmdio.ExitUsage
	}
	name, stage := args[0], args[2]
	numLocks, err := strconv.Atoi(args[1])
	if err != nil || numLocks < 0 {
		return cmdio.ExitUsage
	}
	var files []*os.File
	for fd := firstFD; fd <= firstFD+numLocks; fd++ {
		syscall.CloseOnExec(fd)
		files = append(files, os.NewFile(uintptr(fd), "worker"))
	}
	if stage == stageFork {
		return cmdio.ExitCode(command(name, stageWork, os.Stdin, files).Start())
	}
	return cmdio.ExitCode(serve(operations[name], &sender{encoder: json.NewEncoder(files[0])}, files[1:]))
}

func serve(op Operation, s *sender, locks []*os.File) error {
	in := input{Request: op}
	if err := json.NewDecoder(os.Stdin).Decode(&in); err != nil {
		return err
	}
	streams := &cmdio.IOStreams{
		In:      os.Stdin,
		Out:     writerFunc(func(text string) { s.send(message{Stdout: text}) }),
		ErrOut:  writerFunc(func(text string) { s.send(message{Stderr: text}) }),
		Verbose: in.Verbose,
	}
	ctx := context.WithValue(context.Background(), sessionKey{}, newSession(s, locks))
	response, runErr := op.Run(ctx, streams)
	closeAll(locks) // before the caller's next command needs them
	encoded, err := json.Marshal(response)
	if err != nil {
		return err
	}
	s.sendResult(encoded, runErr)
	return runErr
}

// sender sends messages to the command.
type sender struct {
	mu      sync.Mutex
	encoder *json.Encoder
	done    bool // the command no longer reads
}

func (s *sender) sendResult(response json.RawMessage, err error) {
	result := message{Done: true, Status: cmdio.ExitCode(err), Response: response}
	if err != nil {
		result.Error = err.Error()
	}
	s.send(result)
}

func (s *sender) send(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		return
	}
	s.done = m.Done
	_ = s.encoder.Encode(m) // the command may be gone
}

// writerFunc is a writer that never fails.
type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
