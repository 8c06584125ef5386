//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/term"
)

// progress counts the bytes that were fetched. It shows them in one line on a terminal, and elsewhere in a
// new line now and then.
type progress struct {
	name       string
	done, size atomic.Int64
	stop, over chan struct{}
}

func newProgress(name string) *progress {
	p := &progress{name: name, stop: make(chan struct{}), over: make(chan struct{})}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		go p.show(os.Stderr, true, 200*time.Millisecond)
	} else {
		go p.show(os.Stderr, false, 10*time.Second)
	}
	return p
}

func (p *progress) add(n int64) { p.done.Add(n) }

// Write counts what is written.
func (p *progress) Write(b []byte) (int, error) {
	p.add(int64(len(b)))
	return len(b), nil
}

func (p *progress) show(to io.Writer, terminal bool, every time.Duration) {
	defer close(p.over)
	erase, end := "", "\n"
	if terminal {
		erase, end = "\r\x1b[K", ""
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-p.stop:
			fmt.Fprint(to, erase)
			return
		case <-tick.C:
			fmt.Fprint(to, erase+p.name+": "+p.state()+end)
		}
	}
}

func (p *progress) state() string {
	switch done, size := p.done.Load(), p.size.Load(); {
	case size == 0:
		return "pulling"
	case done < size:
		return fmt.Sprintf("fetched %.1f of %.1f MB", float64(done)/1e6, float64(size)/1e6)
	}
	return "unpacking"
}

// Close removes the line on the terminal.
func (p *progress) Close() {
	close(p.stop)
	<-p.over
}
