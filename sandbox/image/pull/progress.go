//go:build linux

package pull

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/term"
)

const eraseLine = "\r\x1b[K"

// progress counts downloaded bytes. It updates a single line on a terminal, and otherwise
// prints a line periodically.
type progress struct {
	name          string
	downloading   atomic.Bool // a download of unknown size is in progress
	copying       atomic.Bool // the bytes come from a local artifact
	done, size    atomic.Int64
	stop, stopped chan struct{}
}

func newProgress(name string) *progress {
	p := &progress{name: name, stop: make(chan struct{}), stopped: make(chan struct{})}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		go p.show(os.Stderr, true, 200*time.Millisecond)
	} else {
		go p.show(os.Stderr, false, 10*time.Second)
	}
	return p
}

// logf prints a message above the progress line.
func (p *progress) logf(format string, args ...any) {
	if term.IsTerminal(int(os.Stderr.Fd())) {
		fmt.Fprint(os.Stderr, eraseLine)
	}
	logf("%s: %s", p.name, fmt.Sprintf(format, args...))
}

func (p *progress) add(n int64) { p.done.Add(n) }

// startDownload starts counting a single download at an offset. remaining is -1 if unknown.
func (p *progress) startDownload(offset, remaining int64) {
	p.done.Store(offset)
	p.size.Store(offset + max(remaining, 0))
	p.downloading.Store(remaining < 0)
}

// finishDownload marks a single download as complete.
func (p *progress) finishDownload() { p.startDownload(1, 0) }

// Write counts len(b) bytes as downloaded.
func (p *progress) Write(b []byte) (int, error) {
	p.add(int64(len(b)))
	return len(b), nil
}

func (p *progress) show(w io.Writer, terminal bool, interval time.Duration) {
	defer close(p.stopped)
	erase, end := "", "\n"
	if terminal {
		erase, end = eraseLine, ""
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-p.stop:
			fmt.Fprint(w, erase)
			return
		case <-tick.C:
			fmt.Fprint(w, erase+p.name+": "+p.state()+end)
		}
	}
}

func (p *progress) state() string {
	switch done, size := p.done.Load(), p.size.Load(); {
	case p.copying.Load():
		return fmt.Sprintf("copied %.1f MB", float64(done)/1e6)
	case p.downloading.Load():
		return fmt.Sprintf("downloaded %.1f MB", float64(done)/1e6)
	case size == 0:
		return "pulling"
	case done < size:
		return fmt.Sprintf("downloaded %.1f of %.1f MB", float64(done)/1e6, float64(size)/1e6)
	}
	return "unpacking"
}

// Close removes the line on the terminal.
func (p *progress) Close() {
	close(p.stop)
	<-p.stopped
}
