package main

import (
	"bytes"
	"context"
	"io"
	"sync"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/dewarhq/dewar/internal/cli/keys"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/control"
)

// keys returns what the keys of a live view do. send sends messages to the view.
func (a *app) keys(ctx context.Context, send func(tea.Msg)) keys.Model {
	closeLog := func() {}
	return keys.Model{
		Ask: func(verb string, of keys.Target) tea.Cmd {
			path := control.PathRestart
			if verb == "stop" {
				path = control.PathStop
			}
			return func() tea.Msg {
				var said bytes.Buffer
				err := a.writingTo(&said).drive(ctx, of.Task, path, control.Process{Process: of.Process}, asked{Process: of.Process, Asked: verb}, false)
				return keys.Done{Said: show.LastLine(said.String()), Err: err}
			}
		},
		Log: func(of keys.Target) tea.Cmd {
			closeLog()
			if of == (keys.Target{}) {
				return nil
			}
			ctx, cancel := context.WithCancel(ctx)
			closeLog = cancel
			return func() tea.Msg {
				lines := &printableLines{send: func(lines []string) { send(keys.Read{Of: of, Lines: lines}) }}
				if err := a.writingTo(&batch{to: lines}).readLog(ctx, of); err != nil && ctx.Err() == nil {
					return keys.Read{Of: of, Lines: []string{"dewar: " + show.Printable(err.Error())}}
				}
				return nil
			}
		},
	}
}

// writingTo returns an app whose output and remarks go to w.
func (a *app) writingTo(w io.Writer) *app {
	other := *a
	other.out, other.err = w, w
	return &other
}

// readLog prints the end of the logs of a process, or of a task, and goes on as dewar logs -f does.
func (a *app) readLog(ctx context.Context, of keys.Target) error {
	v, err := a.view(of.Task)
	if err != nil {
		return err
	}
	last := keys.MostLines
	o := observer.LinesOptions{Follow: true, Last: &last}
	if of.Process != "" {
		o.Processes = []string{of.Process}
	}
	return forbidden(v.Dir, observer.Lines(ctx, v.Dir, o, (&linePrinter{app: a}).print))
}

// batch is a writer that passes on together what is written within a short time.
type batch struct {
	to   io.Writer
	mu   sync.Mutex
	text []byte
}

func (b *batch) Write(text []byte) (int, error) {
	const most = 64 << 10
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.text) == 0 {
		time.AfterFunc(breath, b.flush)
	}
	b.text = append(b.text, text...)
	if len(b.text) < most {
		return len(text), nil
	}
	return len(text), b.pass()
}

func (b *batch) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	_ = b.pass() // a speaker has no errors
}

func (b *batch) pass() error {
	_, err := b.to.Write(b.text)
	b.text = b.text[:0]
	return err
}
