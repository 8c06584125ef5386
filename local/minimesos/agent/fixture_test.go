package agent_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/framing"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
	"github.com/mesos/mesos-go/api/v1/lib/recordio"
	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// waitTimeout is how long a test waits for an expected event.
const waitTimeout = 60 * time.Second

// fixture is a real agent. The test acts as the master, and makes the calls of the
// executors. The executors are real processes that do not communicate themselves.
type fixture struct {
	*testing.T
	config  agent.Config
	agent   *agent.Agent
	master  *link.Conn
	pending []link.Message
}

func start(t *testing.T, c agent.Config) *fixture {
	t.Helper()
	if c.WorkDir == "" {
		c.WorkDir = t.TempDir()
	}
	c.Log = t.Logf
	w := &fixture{T: t, config: c}
	w.startAgent()
	w.connect()
	t.Cleanup(func() {
		if err := w.agent.Close(); err != nil {
			t.Error(err)
		}
	})
	return w
}

func (fx *fixture) startAgent() {
	fx.Helper()
	var err error
	if fx.agent, err = agent.Start(fx.config); err != nil {
		fx.Fatal(err)
	}
}

// connect connects the agent to a new master, and registers it.
func (fx *fixture) connect() link.Register {
	fx.Helper()
	var end *link.Conn
	fx.master, end = link.Pipe()
	fx.pending = nil
	fx.agent.Connect(end)
	r := next[link.Register](fx)
	fx.master.Send(link.Registered{Agent: mesos.AgentID{Value: "S0"}})
	return r
}

// next returns the next message from the agent, which must be of this type.
func next[M link.Message](w *fixture) M {
	w.Helper()
	deadline := time.After(waitTimeout)
	for len(w.pending) == 0 {
		select {
		case <-w.master.Ready():
			more, ok := w.master.Receive()
			if !ok {
				w.Fatalf("the agent closed its connection before sending a %T", *new(M))
			}
			w.pending = slices.DeleteFunc(more, func(m link.Message) bool {
				_, ok := m.(link.Recovering) // it comes before the expected message
				return ok
			})
		case <-deadline:
			w.Fatalf("timed out waiting for %T", *new(M))
		}
	}
	m, ok := w.pending[0].(M)
	if !ok {
		w.Fatalf("got %T %+v, want %T", w.pending[0], w.pending[0], *new(M))
	}
	w.pending = w.pending[1:]
	return m
}

// update returns the next status update, which must have this state, and acknowledges it.
func (fx *fixture) update(state mesos.TaskState) mesos.TaskStatus {
	fx.Helper()
	u := next[link.Update](fx)
	if *u.Status.State != state {
		fx.Fatalf("got state %v, want %v: %v", u.Status.State, state, u.Status)
	}
	fx.master.Send(link.Acknowledge{Framework: u.Framework, Task: u.Status.TaskID, UUID: u.Status.UUID})
	return u.Status
}

// sync waits until the agent has handled all messages that were sent.
func (fx *fixture) sync() {
	fx.Helper()
	fx.master.Send(link.Ping{})
	next[link.Pong](fx)
}

var f0 = mesos.FrameworkID{Value: "F0"}

// framework returns a framework with checkpointing that knows TASK_DROPPED.
func framework() mesos.FrameworkInfo {
	return mesos.FrameworkInfo{ID: &f0, Name: "test", Checkpoint: new(true), Capabilities: []mesos.FrameworkInfo_Capability{
		{Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE},
	}}
}

// launch launches a task with its own executor. The executor runs this command, and its
// id is "x-" and the task's id.
func (fx *fixture) launch(task, command string) {
	fx.Helper()
	fx.run(framework(), task, mesos.CommandInfo{Value: &command})
}

// run is like launch, with any framework and command. It waits until the agent has made
// the executor's directory.
func (fx *fixture) run(f mesos.FrameworkInfo, task string, command mesos.CommandInfo) {
	fx.Helper()
	e := mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "x-" + task}, FrameworkID: f.ID, Command: &command,
	}
	fx.master.Send(link.Run{Framework: f, Executor: e, Tasks: []mesos.TaskInfo{{
		Name: task, TaskID: mesos.TaskID{Value: task}, AgentID: mesos.AgentID{Value: "S0"}, Executor: &e,
	}}})
	fx.waitFor("directory of "+task, func() bool {
		_, err := os.Stat(fx.runDir(task))
		return err == nil
	})
}

// runDir returns the directory of an executor's latest run.
func (fx *fixture) runDir(task string) string {
	return filepath.Join(fx.config.WorkDir, "slaves/S0/frameworks/F0/executors/x-"+task+"/runs/latest")
}

// file returns a file in an executor's directory. It waits until the file exists and ends
// with a newline.
func (fx *fixture) file(task, name string) string {
	fx.Helper()
	var text []byte
	fx.waitFor("a file "+name, func() bool {
		var err error
		text, err = os.ReadFile(filepath.Join(fx.runDir(task), name))
		return err == nil && bytes.HasSuffix(text, []byte("\n"))
	})
	return string(text)
}

// waitFor polls for a condition without a notification.
func (fx *fixture) waitFor(what string, cond func() bool) {
	fx.Helper()
	wait.UntilWithin(fx, waitTimeout, what, cond)
}

func (fx *fixture) pid(task, name string) int {
	fx.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(fx.file(task, name)))
	if err != nil {
		fx.Fatal(err)
	}
	return pid
}

// alive reports whether a process has not begun to exit. It leaves its cgroups before it becomes
// a zombie.
func alive(pid int) bool {
	stat, err := proc.ReadStat(pid)
	return err == nil && !stat.Exiting
}

// post makes a call for an executor. The caller must close the response body.
func (fx *fixture) post(task string, c executor.Call, header ...string) *http.Response {
	fx.Helper()
	c.FrameworkID, c.ExecutorID = f0, mesos.ExecutorID{Value: "x-" + task}
	body, err := c.Marshal()
	if err != nil {
		fx.Fatal(err)
	}
	r, err := http.NewRequest(http.MethodPost, fmt.Sprintf("http://127.0.0.1:%d/api/v1/executor", fx.agent.Port()), bytes.NewReader(body))
	if err != nil {
		fx.Fatal(err)
	}
	r.Header.Set("Content-Type", string(codecs.MediaTypeProtobuf))
	r.Header.Set("Accept", string(codecs.MediaTypeProtobuf))
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.Close = true
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		fx.Fatal(err)
	}
	return resp
}

// call makes a call that must be accepted.
func (fx *fixture) call(task string, c executor.Call) {
	fx.Helper()
	fx.expectResponse(202, "", task, c)
}

// expectResponse makes a call that must get this status and message.
func (fx *fixture) expectResponse(status int, message, task string, c executor.Call, header ...string) {
	fx.Helper()
	resp := fx.post(task, c, header...)
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != status || string(text) != message {
		fx.Fatalf("%v: got %d %q, want %d %q", c.Type, resp.StatusCode, text, status, message)
	}
}

// status returns an update from an executor.
func status(task string, state mesos.TaskState, uuid byte) mesos.TaskStatus {
	return mesos.TaskStatus{
		TaskID: mesos.TaskID{Value: task}, State: &state, Source: mesos.SOURCE_EXECUTOR.Enum(),
		UUID: append(make([]byte, 15), uuid), Timestamp: new(1.5),
	}
}

func (fx *fixture) sendUpdate(task string, s mesos.TaskStatus) {
	fx.Helper()
	fx.call(task, executor.Call{Type: executor.Call_UPDATE, Update: &executor.Call_Update{Status: s}})
}

// stream is the subscription of an executor.
type stream struct {
	w      *fixture
	body   io.Closer
	events encoding.Decoder
}

func (fx *fixture) subscribe(task string, s executor.Call_Subscribe, header ...string) *stream {
	fx.Helper()
	resp := fx.post(task, executor.Call{Type: executor.Call_SUBSCRIBE, Subscribe: &s}, header...)
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		fx.Fatalf("SUBSCRIBE: got %d %q, want 200", resp.StatusCode, text)
	}
	fx.Cleanup(func() { resp.Body.Close() })
	return &stream{fx, resp.Body, codecs.ByMediaType[codecs.MediaTypeProtobuf].NewDecoder(func() framing.Reader {
		return recordio.NewReader(resp.Body)
	})}
}

// next returns the next event, which must have this type.
func (s *stream) next(kind executor.Event_Type) *executor.Event {
	s.w.Helper()
	var e executor.Event
	if err := s.events.Decode(&e); err != nil {
		s.w.Fatalf("got error %v, want %v", err, kind)
	}
	if e.Type != kind {
		s.w.Fatalf("got %v, want %v", e, kind)
	}
	return &e
}

// expectClosed checks that the stream is closed.
func (s *stream) expectClosed() {
	s.w.Helper()
	var e executor.Event
	if err := s.events.Decode(&e); err == nil {
		s.w.Fatalf("got %v, want the end of the stream", e)
	}
}
