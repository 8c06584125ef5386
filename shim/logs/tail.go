package logs

import (
	"syscall"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// ring keeps the last MaxTail bytes that were written to it. It allocates nothing before
// the first write.
type ring struct {
	buf  []byte
	next int  // index of the next byte to write
	full bool // buf has wrapped around
}

func (r *ring) write(b []byte) {
	if r.buf == nil {
		r.buf = make([]byte, protocol.MaxTail)
	}
	if len(b) > protocol.MaxTail {
		b = b[len(b)-protocol.MaxTail:]
	}
	for len(b) > 0 {
		n := copy(r.buf[r.next:], b)
		b = b[n:]
		r.next += n
		if r.next == protocol.MaxTail {
			r.next, r.full = 0, true
		}
	}
}

// appendTo appends the bytes that the ring holds to b.
func (r *ring) appendTo(b []byte) []byte {
	if r.full {
		b = append(b, r.buf[r.next:]...)
	}
	return append(b, r.buf[:r.next]...)
}

// tailPool holds buffers of MaxTail bytes for reuse, because a failed process is restarted and
// often fails again.
type tailPool struct {
	free [8][]byte
	n    int
}

func (t *tailPool) get() []byte {
	if t.n == 0 {
		return make([]byte, protocol.MaxTail)
	}
	t.n--
	b := t.free[t.n]
	t.free[t.n] = nil
	return b
}

// put returns a buffer, which may be nil, to the pool.
func (t *tailPool) put(b []byte) {
	if b != nil && t.n < len(t.free) {
		t.free[t.n] = b[:protocol.MaxTail]
		t.n++
	}
}

// StderrTail returns the end of a run's stderr. It is valid until ReleaseTail.
func (f *Forwarder) StderrTail(o *Output) string {
	st := o.Stderr()
	if st.tail.buf == nil && st.file >= 0 && st.size != st.tailedSize {
		st.tail.buf = f.tails.get()
	}
	st.syncTail()
	if st.tail.buf == nil {
		return ""
	}
	if o.tail == nil {
		o.tail = f.tails.get()
	}
	o.tail = st.tail.appendTo(o.tail[:0])
	return sys.UnsafeString(o.tail)
}

// ReleaseTail makes the memory of the result of StderrTail available for reuse.
func (f *Forwarder) ReleaseTail(o *Output) {
	f.tails.put(o.tail)
	o.tail = nil
}

// addToTail adds stderr bytes that are not in any log file to the tail.
func (st *Stream) addToTail(o *Output, b []byte) {
	if st == o.Stderr() {
		st.syncTail()
		st.tail.write(b)
	}
}

// syncTail copies the new part of the log file to the tail. It is called when the tail is
// needed or the file is about to be rotated.
func (st *Stream) syncTail() {
	if st.file < 0 || st.size == st.tailedSize {
		return
	}
	var buf [protocol.MaxTail]byte
	from := max(st.tailedSize, st.size-protocol.MaxTail)
	n, err := syscall.Pread(st.file, buf[:st.size-from], from)
	if err == nil {
		st.tail.write(buf[:n])
	}
	st.tailedSize = st.size
}
