package shim

import (
	"errors"
	"slices"
	"strconv"
	"syscall"
)

// answer carries out one request and queues its answer.
func (s *shim) answer(body []byte) {
	name, rest := CutField(body)
	a, rest := CutField(rest)
	b, rest := CutField(rest)
	d, rest := CutField(rest)
	e, _ := CutField(rest)
	var err error
	switch string(name) {
	case AskList:
		s.list()
		return
	case AskHello:
		err = s.hello()
	case AskSpawn:
		err = s.spawn(view(a))
	case AskSignal:
		err = s.askedSignal(a, b, d, e)
	case AskKill:
		err = s.askedKill(a)
	case AskClear:
		s.clear()
	case AskSeen:
		err = s.askedSeen(a)
	case AskEnd:
		err = s.askedEnd()
	case AskPipes:
		s.askedPipes()
	case AskNext:
		s.supervisor.leaving = true
	default:
		err = errors.New("there is no such request")
	}
	if err != nil {
		s.conn.say(SayNo, bounded(err.Error()))
		return
	}
	s.conn.say(SayOK)
}

// bounded shortens a sentence that may quote something long, so that it fits into a frame
// and into a status file.
func bounded(sentence string) string {
	const most = 1000
	return sentence[:min(len(sentence), most)]
}

// known returns the run that a request names.
func (s *shim) known(dir []byte) (*run, error) {
	if dir == nil {
		return nil, errFields
	}
	r := s.runs[string(dir)]
	if r == nil {
		return nil, errors.New("no run of that name is known here")
	}
	return r, nil
}

func (s *shim) hello() error {
	s.conn.works = true
	s.supervisor.works(BootTime(), s.settings.worked)
	return nil
}

func (s *shim) askedSignal(dir, number, to, until []byte) error {
	r, err := s.known(dir)
	if err != nil {
		return err
	}
	n, ok := decimal(number)
	if !ok || n == 0 || n > 64 {
		return errors.New("not a signal's number: " + strconv.Quote(string(number)))
	}
	if string(to) != "group" && string(to) != "main" {
		return errors.New("a signal goes to group or main, not to " + strconv.Quote(string(to)))
	}
	if at, ok := decimal(until); ok && at > 0 {
		s.askToStop(r, syscall.Signal(n), string(to) == "group", int64(min(at, uint64(never-1))))
	} else {
		s.request(r, syscall.Signal(n), string(to) == "group")
	}
	return nil
}

func (s *shim) askedKill(dir []byte) error {
	r, err := s.known(dir)
	if err == nil {
		s.killRun(r)
	}
	return err
}

// askedSeen handles the request seen. A run that has left live descendants is forgotten
// only when these are gone.
func (s *shim) askedSeen(dir []byte) error {
	if dir == nil {
		return errFields
	}
	r := s.runs[string(dir)]
	if r == nil {
		return nil
	}
	if r.st.State != Ended {
		return errors.New("it has not ended")
	}
	r.seen = true
	if !slices.Contains(s.leaving, r) {
		s.forget(r)
	}
	return nil
}

func (s *shim) askedEnd() error {
	s.adopt()
	if n := len(s.mains) + len(s.orphans); n > 0 {
		return errors.New(strconv.Itoa(n) + " processes of the task still live")
	}
	s.supervisor.ending, s.supervisor.startAt = true, never
	return nil
}
