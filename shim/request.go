package shim

import (
	"errors"
	"slices"
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// handleRequest executes one request and queues its response.
func (s *shim) handleRequest(body []byte) {
	name, rest := protocol.CutField(body)
	arg1, rest := protocol.CutField(rest)
	arg2, rest := protocol.CutField(rest)
	arg3, rest := protocol.CutField(rest)
	arg4, _ := protocol.CutField(rest)
	var err error
	switch string(name) {
	case protocol.RequestList:
		s.sendGreeting()
		return
	case protocol.RequestHello:
		err = s.handleHello()
	case protocol.RequestSpawn:
		err = s.spawn(sys.UnsafeString(arg1))
	case protocol.RequestSignal:
		err = s.handleSignal(arg1, arg2, arg3, arg4)
	case protocol.RequestKill:
		err = s.handleKill(arg1)
	case protocol.RequestClear:
		s.killAll()
	case protocol.RequestSeen:
		err = s.handleSeen(arg1)
	case protocol.RequestEnd:
		err = s.handleEnd()
	case protocol.RequestPipes:
		s.handlePipes()
	case protocol.RequestRotate:
		err = s.handleRotate(arg1, arg2, arg3)
	case protocol.RequestNext:
		s.supervisor.requestSuccessor()
	default:
		err = errors.New(protocol.UnknownRequest)
	}
	if err != nil {
		s.conn.queueFrame(protocol.FrameRejected, protocol.TruncateMessage(err.Error()))
		return
	}
	s.conn.queueFrame(protocol.FrameOK)
}

// lookupRun returns the run that a request names.
func (s *shim) lookupRun(dir []byte) (*run, error) {
	if dir == nil {
		return nil, errMissingField
	}
	r := s.runs[string(dir)]
	if r == nil {
		return nil, errors.New("unknown run")
	}
	return r, nil
}

func (s *shim) handleHello() error {
	s.conn.helloReceived = true
	s.supervisor.recordHello(proc.BootTime(), s.settings.stableAfter)
	return nil
}

func (s *shim) handleSignal(dir, signo, target, until []byte) error {
	r, err := s.lookupRun(dir)
	if err != nil {
		return err
	}
	n, ok := sys.ParseDecimal(signo)
	if !ok || n == 0 || n > 64 {
		return errors.New("invalid signal number " + strconv.Quote(string(signo)))
	}
	to := toAll
	if string(target) == "main" {
		to = toMain
	} else if string(target) != "group" {
		return errors.New("invalid signal target " + strconv.Quote(string(target)) + ": expected group or main")
	}
	if deadline, ok := sys.ParseDecimal(until); ok && deadline > 0 {
		s.requestStop(r, syscall.Signal(n), to, int64(min(deadline, uint64(never-1))))
	} else {
		s.requestSignal(r, syscall.Signal(n), to)
	}
	return nil
}

func (s *shim) handleKill(dir []byte) error {
	r, err := s.lookupRun(dir)
	if err == nil {
		s.killRun(r)
	}
	return err
}

func (s *shim) handleRotate(dir, stream, urgent []byte) error {
	r, err := s.lookupRun(dir)
	if err == nil && !r.output.Rotate(sys.UnsafeString(stream), string(urgent) == "true") {
		return errors.New("the log is not open")
	}
	return err
}

// handleSeen handles a seen request. A run with live descendants is not forgotten until they
// have exited.
func (s *shim) handleSeen(dir []byte) error {
	if dir == nil {
		return errMissingField
	}
	r := s.runs[string(dir)]
	if r == nil {
		return nil
	}
	if r.status.State != protocol.Ended {
		return errors.New("the run has not exited")
	}
	r.seen = true
	if !slices.Contains(s.lingering, r) {
		s.forget(r)
	}
	return nil
}

func (s *shim) handleEnd() error {
	s.adoptOrphans()
	if n := len(s.mains) + len(s.orphans); n > 0 {
		return errors.New("the task still has live processes: " + strconv.Itoa(n))
	}
	s.supervisor.onExit = exitShim
	s.supervisor.startAt = never
	return nil
}
