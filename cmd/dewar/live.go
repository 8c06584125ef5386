package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	tea "github.com/charmbracelet/bubbletea"
	"github.com/charmbracelet/x/ansi"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/cli/tree"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// live follows the task on a terminal and shows the live tree.
func (f *follower) live(ctx context.Context, out *os.File, signals <-chan os.Signal) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var program *tea.Program
	send := func(msg tea.Msg) { program.Send(msg) }
	program = f.app.liveView(f.tree(ctx, out, send), out)
	shown := f.app
	mute := *f.app // messages must not be written into the picture
	mute.err = &printableLines{send: func(lines []string) { send(tree.Said{Lines: lines}) }}
	f.app = &mute

	model, err := runView(ctx, program, (&watcher{follower: f, send: send}).watchAll, func(ctx context.Context) {
		for {
			select {
			case <-ctx.Done():
				return
			case <-signals:
				send(tree.Interrupted{})
			}
		}
	})
	if err != nil {
		return err
	}
	if f.detached = model.(tree.Model).Detached(); f.detached {
		id := filepath.Base(string(f.dir))
		shown.note("detached from task %s: dewar status %s shows it, dewar stop %s ends it", id, id, id)
	}
	return model.(tree.Model).Err()
}

func (f *follower) tree(ctx context.Context, out *os.File, send func(tea.Msg)) tree.Model {
	k := f.app.keys(ctx, send)
	k.Leave = "d detach"
	k.More = [][2]string{
		{"d  q", "detach: leave the task, which goes on"},
		{"^C", "ask the task to end; once more ends it at once"},
		{"^Z", "suspend dewar, and not the task"},
	}
	return tree.Model{
		Now:    time.Now(),
		Keys:   k,
		Styles: tree.NewStyles(coloursOf(out)),
		Task:   tree.Task{ID: filepath.Base(string(f.dir))},
		Kill: func(atOnce bool) tea.Cmd {
			grace := graceOf(1)
			if atOnce {
				grace = 0
			}
			return func() tea.Msg { return tree.Asked{Err: f.kill(ctx, grace)} }
		},
	}
}

// watcher converts changes to messages for the tree.
type watcher struct {
	*follower
	send func(tea.Msg)
	logs *lastLines
}

// watchAll sends messages until the task has ended or cannot be followed.
func (w *watcher) watchAll(ctx context.Context) {
	var err error
	w.logs, err = newLastLines(w.dir, func(lines map[string]string) { w.send(tree.Logged{Lines: lines}) })
	if err == nil {
		err = w.watch(ctx, w.change, w.app.err, w.logs.follow)
		err = errors.Join(err, w.logs.close())
	}
	if err != nil {
		w.send(tree.Failed{Err: err})
		return
	}
	w.send(tree.Over{Task: w.task(w.last)})
}

func (w *watcher) change(c observer.Change) error {
	w.send(tree.Changed{Task: w.task(c.View)})
	var live []task.RunID
	for _, p := range c.View.State.Processes {
		if last := p.Last(); last != nil && last.State == machine.Running {
			live = append(live, task.RunID{Process: p.Name, Run: last.Run})
		}
	}
	w.logs.watch(live)
	return nil
}

// printableLines is a writer that passes on complete lines. Escape sequences and control characters, which
// could change the terminal, are left out.
type printableLines struct {
	send func(lines []string)
	mu   sync.Mutex
	part []byte // an incomplete line
}

func (s *printableLines) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.part = append(s.part, b...)
	if end := bytes.LastIndexByte(s.part, '\n'); end >= 0 {
		lines := strings.Split(string(s.part[:end]), "\n")
		for i := range lines {
			lines[i] = show.Printable(ansi.Strip(strings.TrimRight(lines[i], "\r")))
		}
		s.part = s.part[end+1:]
		s.send(lines)
	}
	return len(b), nil
}

// task converts a view to what the tree shows.
func (w *watcher) task(v *observer.View) tree.Task {
	now := observer.Now()
	t := tree.Task{ID: v.ID, State: string(v.State.State), Reason: v.State.Reason}
	if v.State.Created.Wall != 0 {
		t.Began = time.Unix(0, v.State.Created.Wall)
	}
	if v.Over() {
		t.Over = time.Unix(0, v.State.Since.Wall)
	} else if v.Failing != nil || v.Quarantine != nil {
		t.Trouble = strings.Join(show.Trouble(v, time.Now()), "; ")
	}
	for _, p := range v.State.Processes {
		p = show.AsShown(p, v.Over())
		row := tree.Row{Process: p.Name, Final: p.Final, State: string(p.State), Run: -1, Note: show.Note(p, now)}
		if last := p.Last(); last != nil {
			row.Run = last.Run
			if last.State == machine.RunFailed {
				row.Line = show.LastLine(last.Tail)
			}
			if last.Live() {
				row.Since = time.Unix(0, last.Forked.Wall)
			} else {
				row.Took = show.Took(last, now)
			}
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
