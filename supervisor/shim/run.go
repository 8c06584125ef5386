package shim

import "unsafe"

// run is a run that the shim knows, from its spawn until the supervisor has sent seen.
type run struct {
	dir string // relative to the task's directory, which is our working directory
	st  Status
	pad int // the longest content that its status files have had

	hs          int         // our end of the handshake, -1 when that has ended
	childReport childReport // what the child has sent before the execve
	why         string      // why the command was not executed

	spec    logSpec
	streams [2]stream

	notify   int // descriptor of its $NOTIFY_SOCKET, -1 if there is none
	notifyNo int // the number in the socket's name

	zombie  bool // the main process has exited; end says how
	end     waitInfo
	killing bool         // all its processes have to be killed
	rest    sessionPhase // what has been done with the rest of its session
	killAt  int64
	lookAt  int64 // boot time at which to check again whether they have left the session
	stop    int   // the signal that asked it to stop; 0: none
	stuck   bool  // its final status could not be written; tried again at killAt
	later   []int // signals to deliver when the command runs

	orphans int  // number of our adopted children that are descendants of it
	seen    bool // the supervisor has sent seen: forget the run when nothing of it lives
	final   bool // its end is recorded; its logs are closed when the pipes have no writer
	gone    bool // it is forgotten, except for its logs

	tail  []byte    // buffer of st.Tail
	texts [2][]byte // buffers of dir and spec.logdir, which newRun reuses
}

// sessionPhase says what has been done with the processes that are left in a run's session after
// its main process has exited.
type sessionPhase uint8

const (
	leftoversUnsignalled sessionPhase = iota
	leftoversMayLeave                 // the exit status was 0, so they have time to move to a session of their own
	leftoversTerminated               // they have got TERM, and are killed at killAt
	leftoversKilled
)

type childReport uint8

const (
	reportedNothing childReport = iota
	reportedReady               // it has sent R: execve is next
	reportedError               // it has sent E: a call failed
)

// live reports whether the run has a main process that has not exited.
func (r *run) live() bool { return r.st.State != Ended && !r.zombie }

// stderr returns the stream that carries the run's stderr.
func (r *run) stderr() *stream {
	if r.spec.merged {
		return &r.streams[0]
	}
	return &r.streams[1]
}

// newRun returns a new run, and reuses a forgotten one if possible: otherwise it would be
// the largest part of the garbage of a spawn. The caller may overwrite dir afterwards.
func (s *shim) newRun(dir string) *run {
	var r *run
	if n := len(s.spare); n > 0 {
		r, s.spare = s.spare[n-1], s.spare[:n-1]
	} else {
		r = new(run)
	}
	*r = run{texts: r.texts, hs: -1, notify: -1, killAt: never, lookAt: never}
	r.dir = keepText(&r.texts[0], dir)
	r.streams[0], r.streams[1] = newStream("stdout"), newStream("stderr")
	return r
}

// recycle keeps a run for newRun. Nothing may refer to it any more.
func (s *shim) recycle(r *run) {
	s.giveBack(r.tail)
	r.tail, r.st.Tail = nil, ""
	const most = 64
	if len(s.spare) < most {
		s.spare = append(s.spare, r)
	} else {
		s.waste += int(unsafe.Sizeof(*r))
	}
}

// forget removes a run of which no process lives.
func (s *shim) forget(r *run) {
	delete(s.runs, r.dir)
	for pid, o := range s.orphans {
		if o.run == r {
			s.orphans[pid] = orphan{start: o.start}
		}
	}
	r.gone = true
	s.logs.held = append(s.logs.held, r)
	s.closeFinishedLogs(r)
}

// without returns list without r. It does not keep the order.
func without(list []*run, r *run) []*run {
	for i, x := range list {
		if x == r {
			last := len(list) - 1
			list[i] = list[last]
			list[last] = nil
			return list[:last]
		}
	}
	return list
}
