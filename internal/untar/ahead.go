package untar

import "io"

// ReadAhead reads from in with a goroutine of its own, so that one processor decompresses while
// another creates files. After Close, in is no longer read.
func ReadAhead(in io.Reader) io.ReadCloser {
	const buffers, size = 8, 256 << 10
	a := &ahead{full: make(chan []byte, buffers), free: make(chan []byte, buffers)}
	for range buffers {
		a.free <- make([]byte, size)
	}
	go a.fill(in)
	return a
}

type ahead struct {
	full, free    chan []byte
	current, rest []byte
	err           error // set when full is closed
}

func (a *ahead) fill(in io.Reader) {
	defer close(a.full)
	for b := range a.free {
		filled := 0
		for n := 0; filled < len(b) && a.err == nil; filled += n { // io.ReadFull would take a cut-off input for a short one
			n, a.err = in.Read(b[filled:])
		}
		if a.full <- b[:filled]; a.err != nil {
			return
		}
	}
}

func (a *ahead) Read(p []byte) (int, error) {
	for len(a.rest) == 0 {
		if a.current != nil {
			a.free <- a.current[:cap(a.current)]
		}
		if a.current = <-a.full; a.current == nil {
			return 0, a.err
		}
		a.rest = a.current
	}
	n := copy(p, a.rest)
	a.rest = a.rest[n:]
	return n, nil
}

func (a *ahead) Close() error {
	close(a.free)
	for range a.full {
	}
	return nil
}
