package logs

import (
	"errors"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
)

// Forwarder holds the state that all streams share.
type Forwarder struct {
	NoSplice bool // do not use splice(2)

	buf      []byte // allocated when bytes are first inspected
	peekPipe [2]int // scratch pipe for inspecting bytes without consuming them; {0, 0} until needed
	console  [2]console
	// uncheckedBytes counts the bytes written to the console since its size was last checked.
	uncheckedBytes int
	lastTransfer   int64 // boot time of the last transfer
	shouldBatch    bool  // the last transfer was small and closely followed the previous one
	tails          tailPool
}

const (
	readSize         = 64 << 10
	maxBytesPerEvent = 256 << 10 // maximum bytes forwarded from one stream per event, for fairness
)

// Open creates the pipes and log files of a run. The caller must close them even if it fails.
func (f *Forwarder) Open(o *Output) error {
	for i := range o.Streams {
		st := &o.Streams[i]
		if i == 1 && o.Config.merged {
			return nil
		}
		st.noSplice = f.NoSplice
		st.uid, st.gid = o.Config.UID, o.Config.GID
		if o.Config.file {
			dir, err := o.openLogDir()
			if err != nil {
				return err
			}
			st.dir = dir
			if st.file, err = createLog(dir, o.Config.Dir, st.name, o.Config.UID, o.Config.GID); err != nil {
				return err
			}
		}
		if err := st.openPipe(o.Config.UID, o.Config.GID); err != nil {
			return errors.New("create log pipe: " + err.Error())
		}
	}
	return nil
}

// CloseStream closes all descriptors of a stream except the read end of its pipe.
func (f *Forwarder) CloseStream(st *Stream) {
	closeAndReset(&st.WriteEnd)
	closeAndReset(&st.file)
	closeAndReset(&st.dir)
	closeAndReset(&st.index.fd)
	f.tails.put(st.tail.buf)
	st.tail = ring{}
}

// State is the state of a stream after a call of Forward.
type State uint8

const (
	Open   State = iota
	Paused       // its log was deleted: call Forward after RestoreDelay, or once the pipe has no writers
	AtEOF
)

// Forward moves up to maxBytesPerEvent bytes from a stream's pipe to its destinations.
func (f *Forwarder) Forward(o *Output, st *Stream) State {
	now := proc.BootTime()
	if st.restoreDue {
		st.restore(o)
	} else if st.needsRestore(o, now) {
		st.restoreDue = true
		return Paused
	}
	n, err := f.transfer(o, st, maxBytesPerEvent)
	if n == 0 && err != syscall.EAGAIN {
		return AtEOF
	}
	const batchWindow, smallTransfer = 4_000_000, largePipeSize / 2
	f.shouldBatch = n > 0 && n < smallTransfer && now-f.lastTransfer < batchWindow
	f.lastTransfer = now
	return Open
}

// Drain forwards the current content of a stream's pipe. It does not wait for processes that
// may still write to it.
func (f *Forwarder) Drain(o *Output, st *Stream) {
	if st.restoreDue || st.needsRestore(o, proc.BootTime()) {
		st.restore(o)
	}
	for left := st.buffered(); left > 0; {
		n, err := f.transfer(o, st, min(left, maxBytesPerEvent))
		if n == 0 || err != nil {
			break
		}
		left -= n
	}
	st.reportDropped(o)
}

// BatchDelay sleeps for a millisecond if single lines are arriving in quick succession.
// Otherwise each line would wake the shim, which costs several times as much as writing the
// line.
func (f *Forwarder) BatchDelay() {
	if f.shouldBatch {
		f.shouldBatch = false
		sys.Sleep(time.Millisecond)
	}
}

// transfer moves up to maxBytes bytes from a run's pipe to their destinations and returns the
// number moved. Like read(2), it returns 0 at EOF and EAGAIN if the pipe is empty.
//
// Bytes that go only to the log file are spliced in one call, so if the shim is killed, each
// byte is either in the file or still in the pipe. All other bytes are peeked first and
// consumed after they have been written.
func (f *Forwarder) transfer(o *Output, st *Stream, maxBytes int) (int, error) {
	if n := st.spliceLimit(o, maxBytes); n > 0 {
		if n, err := st.spliceToLog(n); err == nil || err == syscall.EAGAIN {
			return n, err
		}
	}
	b, err := f.peek(st, maxBytes)
	if len(b) == 0 {
		return 0, err
	}
	if o.Config.console {
		i := 0
		if st == &o.Streams[1] {
			i = 1
		}
		f.limitConsoleSize(len(b))
		st.consoleDropped += int64(f.console[i].write(i+1, b))
	}
	n := len(b)
	if o.Config.file {
		st.reportDropped(o)
		st.write(o, b, st.noSplice)
	} else {
		st.addToTail(o, b)
		if !st.noSplice {
			st.discard(b)
		}
	}
	return n, nil
}
