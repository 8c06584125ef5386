package untar

import "io"

// ReadAhead reads from in on a separate goroutine, so that one CPU decompresses while another
// creates files. After Close returns, in is no longer read.
func ReadAhead(in io.Reader) io.ReadCloser {
	const buffers, size = 8, 256 << 10
	a := &readAheadReader{full: make(chan []byte, buffers), free: make(chan []byte, buffers)}
	for range buffers {
		a.free <- make([]byte, size)
	}
	go a.fill(in)
	return a
}

type readAheadReader struct {
	full, free    chan []byte
	current, rest []byte
	err           error // set when full is closed
}

func (r *readAheadReader) fill(in io.Reader) {
	defer close(r.full)
	for b := range r.free {
		// io.ReadFull would not distinguish truncated input from a short final block.
		filled := 0
		for filled < len(b) && r.err == nil {
			n, err := in.Read(b[filled:])
			filled += n
			r.err = err
		}
		r.full <- b[:filled]
		if r.err != nil {
			return
		}
	}
}

func (r *readAheadReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.current != nil {
			r.free <- r.current[:cap(r.current)]
		}
		r.current = <-r.full
		if r.current == nil {
			return 0, r.err
		}
		r.rest = r.current
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *readAheadReader) Close() error {
	close(r.free)
	for range r.full {
	}
	return nil
}
