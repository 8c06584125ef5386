// Package idleexecutor is an executor for scheduler tests. It communicates with its agent like
// the real one, but runs nothing. It is part of the test binary, which an agent starts with the
// variables from Environment:
//
//	func TestMain(m *testing.M) {
//		idleexecutor.MainIfExecutor()
//		...
//
// A task whose first process is "exit N" finishes at once with that status. Other tasks run
// until they are killed.
package idleexecutor

import (
	"crypto/rand"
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
	"github.com/dewarhq/dewar/task/health"
)

const dirEnv = "DEWAR_TEST_IDLE_EXECUTOR"

// Environment returns the variables that make an executor record its live tasks in a
// directory.
func Environment(dir string) map[string]string { return map[string]string{dirEnv: dir} }

// LiveTasks returns the sorted IDs of the live tasks recorded in a directory.
func LiveTasks(dir string) (ids []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		f, err := os.Open(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		// The kernel releases the lock when the executor exits.
		if syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil {
			ids = append(ids, entry.Name())
		}
		f.Close()
	}
	return ids, err
}

// MainIfExecutor runs the executor and exits, if this process was started as one. Otherwise it
// returns immediately.
func MainIfExecutor() {
	dir := os.Getenv(dirEnv)
	if dir == "" {
		return
	}
	conn, err := agent.Open(agent.FromEnvironment(os.Getenv))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	e := idleExecutor{Conn: conn, dir: dir}
	e.Subscribe(&executor.Call_Subscribe{})
	for {
		e.handle(<-e.Reports())
	}
}

type idleExecutor struct {
	*agent.Conn
	dir            string
	task           *mesos.TaskInfo
	record         *os.File
	unacked        []executor.Call_Update // not acknowledged by the agent
	acked          bool                   // the agent has acknowledged that the task is running
	finished       bool
	disconnectedAt time.Time // when the connection was lost; zero while connected
}

func (e *idleExecutor) handle(report agent.Report) {
	if report.Event != nil {
		e.disconnectedAt = time.Time{}
	}
	lost := report.Ended != nil || report.Sent != nil && report.Sent.Err != nil // anything sent since then is lost too
	switch {
	case lost && !e.disconnectedAt.IsZero() && time.Since(e.disconnectedAt) > time.Minute:
		os.Exit(1) // the test has finished without stopping this process
	case lost:
		if e.disconnectedAt.IsZero() {
			e.disconnectedAt = time.Now()
		}
		time.Sleep(50 * time.Millisecond)
		s := &executor.Call_Subscribe{UnacknowledgedUpdates: e.unacked}
		if e.task != nil && !e.acked {
			s.UnacknowledgedTasks = []mesos.TaskInfo{*e.task}
		}
		e.Subscribe(s)
	case report.Event == nil:
	case report.Event.Type == executor.Event_LAUNCH:
		e.launch(&report.Event.Launch.Task)
	case report.Event.Type == executor.Event_KILL && e.task != nil && !e.finished:
		e.finish(mesos.TASK_KILLED)
	case report.Event.Type == executor.Event_MESSAGE && e.task != nil && !e.finished:
		if string(report.Event.Message.Data) == health.ReportRequest {
			e.sendUpdate(mesos.TASK_RUNNING)
		}
	case report.Event.Type == executor.Event_SHUTDOWN:
		os.Exit(0)
	case report.Event.Type == executor.Event_ACKNOWLEDGED:
		e.acked = true
		e.unacked = slices.DeleteFunc(e.unacked, func(u executor.Call_Update) bool { return slices.Equal(u.Status.UUID, report.Event.Acknowledged.UUID) })
		if e.finished && len(e.unacked) == 0 {
			os.Exit(0)
		}
	}
}

func (e *idleExecutor) launch(t *mesos.TaskInfo) {
	if e.task != nil {
		return // the agent sent it twice
	}
	e.task = t
	a, err := task.ReadAssignment(t.Data)
	if err == nil {
		e.record, err = os.Create(filepath.Join(e.dir, t.TaskID.Value))
	}
	if err == nil {
		err = syscall.Flock(int(e.record.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	e.sendUpdate(mesos.TASK_STARTING)
	e.sendUpdate(mesos.TASK_RUNNING)
	bound, err := a.Bind(task.Bindings{"thermos.task_id": t.TaskID.Value, "mesos.instance": "0", "mesos.hostname": "h"})
	if err != nil || len(bound.Processes) == 0 {
		return
	}
	switch status, exits := strings.CutPrefix(bound.Processes[0].Cmdline, "exit "); {
	case exits && status == "0":
		e.finish(mesos.TASK_FINISHED)
	case exits:
		e.finish(mesos.TASK_FAILED)
	}
}

// finish releases the task's record before it reports the terminal state.
func (e *idleExecutor) finish(state mesos.TaskState) {
	e.finished = true
	e.record.Close()
	e.sendUpdate(state)
}

func (e *idleExecutor) sendUpdate(state mesos.TaskState) {
	source, now := mesos.SOURCE_EXECUTOR, float64(time.Now().UnixNano())/1e9
	uuid := make([]byte, 16)
	rand.Read(uuid)
	uuid[6] = 0x40 // version 4; Mesos rejects a UUID without a known version
	u := executor.Call_Update{Status: mesos.TaskStatus{TaskID: e.task.TaskID, State: &state, Source: &source, Timestamp: &now, UUID: uuid}}
	e.unacked = append(e.unacked, u)
	e.Send(&executor.Call{Type: executor.Call_UPDATE, Update: &u})
}
