// Package idleexecutor is an executor for tests of schedulers: it communicates with its
// agent like a real one, but runs nothing. It is part of the test binary, which an
// agent starts with the variables of Environment:
//
//	func TestMain(m *testing.M) {
//		understudy.Play() // returns if this is no executor
//		…
//
// A task whose first process is `exit N` ends so at once; others stay alive until they
// are killed.
package idleexecutor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/executor/agent"
	"github.com/dewarhq/dewar/task"
)

const variable = "DEWAR_UNDERSTUDY"

// Environment returns the variables that make an executor record its live tasks in a
// directory.
func Environment(dir string) map[string]string { return map[string]string{variable: dir} }

// Living returns the sorted ids of the live tasks recorded in a directory.
func Living(dir string) (ids []string, err error) {
	notes, err := os.ReadDir(dir)
	for _, note := range notes {
		f, err := os.Open(filepath.Join(dir, note.Name()))
		if err != nil {
			return nil, err
		}
		// The kernel releases the lock when the process ends.
		if syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil {
			ids = append(ids, note.Name())
		}
		f.Close()
	}
	return ids, err
}

// Play runs the executor and does not return, if this process is one. Otherwise it
// returns at once.
func Play() {
	dir := os.Getenv(variable)
	if dir == "" {
		return
	}
	conn, err := agent.Open(agent.FromEnvironment(os.Getenv))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	p := player{Conn: conn, dir: dir}
	p.Subscribe(&executor.Call_Subscribe{})
	for {
		p.hear(<-p.News())
	}
}

type player struct {
	*agent.Conn
	dir     string
	task    *mesos.TaskInfo
	note    *os.File
	unheard []executor.Call_Update // not acknowledged by the agent
	heard   bool                   // the agent has acknowledged that the task is running
	over    bool
	away    time.Time // since when the agent is disconnected; zero: it is connected
	sent    int
}

func (p *player) hear(n agent.News) {
	if n.Event != nil {
		p.away = time.Time{}
	}
	lost := n.Ended != nil || n.Sent != nil && n.Sent.Err != nil // what was sent since then is lost, too
	switch {
	case lost && !p.away.IsZero() && time.Since(p.away) > time.Minute:
		os.Exit(1) // the test has ended without ending this process
	case lost:
		if p.away.IsZero() {
			p.away = time.Now()
		}
		time.Sleep(50 * time.Millisecond)
		s := &executor.Call_Subscribe{UnacknowledgedUpdates: p.unheard}
		if p.task != nil && !p.heard {
			s.UnacknowledgedTasks = []mesos.TaskInfo{*p.task}
		}
		p.Subscribe(s)
	case n.Event == nil:
	case n.Event.Type == executor.Event_LAUNCH:
		p.launch(&n.Event.Launch.Task)
	case n.Event.Type == executor.Event_KILL && p.task != nil && !p.over:
		p.end(mesos.TASK_KILLED)
	case n.Event.Type == executor.Event_SHUTDOWN:
		os.Exit(0)
	case n.Event.Type == executor.Event_ACKNOWLEDGED:
		p.heard = true
		p.unheard = slices.DeleteFunc(p.unheard, func(u executor.Call_Update) bool { return slices.Equal(u.Status.UUID, n.Event.Acknowledged.UUID) })
		if p.over && len(p.unheard) == 0 {
			os.Exit(0)
		}
	}
}

func (p *player) launch(t *mesos.TaskInfo) {
	if p.task != nil {
		return // the agent sent it twice
	}
	p.task = t
	a, err := task.ReadAssignment(t.Data)
	if err == nil {
		p.note, err = os.Create(filepath.Join(p.dir, t.TaskID.Value))
	}
	if err == nil {
		err = syscall.Flock(int(p.note.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	p.say(mesos.TASK_STARTING)
	p.say(mesos.TASK_RUNNING)
	bound, err := a.Bind(task.Bindings{"thermos.task_id": t.TaskID.Value, "mesos.instance": "0", "mesos.hostname": "h"})
	if err != nil || len(bound.Processes) == 0 {
		return
	}
	switch status, ends := strings.CutPrefix(bound.Processes[0].Cmdline, "exit "); {
	case ends && status == "0":
		p.end(mesos.TASK_FINISHED)
	case ends:
		p.end(mesos.TASK_FAILED)
	}
}

// end releases the record before it reports the state.
func (p *player) end(state mesos.TaskState) {
	p.over = true
	p.note.Close()
	p.say(state)
}

func (p *player) say(state mesos.TaskState) {
	p.sent++
	source, now := mesos.SOURCE_EXECUTOR, float64(time.Now().UnixNano())/1e9
	uuid := fmt.Appendf(nil, "%08x%08x", os.Getpid(), p.sent)
	u := executor.Call_Update{Status: mesos.TaskStatus{TaskID: p.task.TaskID, State: &state, Source: &source, Timestamp: &now, UUID: uuid}}
	p.unheard = append(p.unheard, u)
	p.Send(&executor.Call{Type: executor.Call_UPDATE, Update: &u})
}
