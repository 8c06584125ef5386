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

	"github.com/dewarhq/dewar/internal/minimesos/agent"
	"github.com/dewarhq/dewar/internal/minimesos/link"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is how long a test waits for an expected event.
const patience = 60 * time.Second

// world is a real agent. The test acts as the master, and makes the calls of the
// executors. The executors are real processes that do not communicate themselves.
type world struct {
	*testing.T
	config agent.Config
	agent  *agent.Agent
	master *link.Conn
	heard  []link.Message
}

func start(t *testing.T, c agent.Config) *world {
	t.Helper()
	if c.WorkDir == "" {
		c.WorkDir = t.TempDir()
	}
	c.Log = t.Logf
	w := &world{T: t, config: c}
	w.boot()
	w.connect()
	t.Cleanup(func() {
		if err := w.agent.Close(); err != nil {
			t.Error(err)
		}
	})
	return w
}

func (w *world) boot() {
	w.Helper()
	var err error
	if w.agent, err = agent.Start(w.config); err != nil {
		w.Fatal(err)
	}
}

// connect connects the agent to a new master, and registers it.
func (w *world) connect() link.Register {
	w.Helper()
	var end *link.Conn
	w.master, end = link.Pipe()
	w.heard = nil
	w.agent.Connect(end)
	r := next[link.Register](w)
	w.master.Send(link.Registered{Agent: mesos.AgentID{Value: "S0"}})
	return r
}

// next returns the next message from the agent, which must be of this type.
func next[M link.Message](w *world) M {
	w.Helper()
	deadline := time.After(patience)
	for len(w.heard) == 0 {
		select {
		case <-w.master.Ready():
			more, ok := w.master.Take()
			if !ok {
				w.Fatalf("the agent has closed its line, and not sent a %T", *new(M))
			}
			w.heard = slices.DeleteFunc(more, func(m link.Message) bool {
				_, ok := m.(link.Recovering) // it comes before the expected message
				return ok
			})
		case <-deadline:
			w.Fatalf("the agent sends no %T", *new(M))
		}
	}
	m, ok := w.heard[0].(M)
	if !ok {
		w.Fatalf("the agent sends %T %+v, not a %T", w.heard[0], w.heard[0], *new(M))
	}
	w.heard = w.heard[1:]
	return m
}

// update returns the next status update, which must have this state, and acknowledges it.
func (w *world) update(state mesos.TaskState) mesos.TaskStatus {
	w.Helper()
	u := next[link.Update](w)
	if *u.Status.State != state {
		w.Fatalf("an update says %v, not %v: %v", u.Status.State, state, u.Status)
	}
	w.master.Send(link.Acknowledge{Framework: u.Framework, Task: u.Status.TaskID, UUID: u.Status.UUID})
	return u.Status
}

// sync waits until the agent has handled all messages that were sent.
func (w *world) sync() {
	w.Helper()
	w.master.Send(link.Ping{})
	next[link.Pong](w)
}

func ptr[T any](v T) *T { return &v }

var f0 = mesos.FrameworkID{Value: "F0"}

// framework returns a framework with checkpointing that knows TASK_DROPPED.
func framework() mesos.FrameworkInfo {
	return mesos.FrameworkInfo{ID: &f0, Name: "test", Checkpoint: ptr(true), Capabilities: []mesos.FrameworkInfo_Capability{
		{Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE},
	}}
}

// launch launches a task with its own executor. The executor runs this command, and its
// id is "x-" and the task's id.
func (w *world) launch(task, command string) {
	w.Helper()
	w.run(framework(), task, mesos.CommandInfo{Value: &command})
}

// run is like launch, with any framework and command. It waits until the agent has made
// the executor's directory.
func (w *world) run(f mesos.FrameworkInfo, task string, command mesos.CommandInfo) {
	w.Helper()
	e := mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "x-" + task}, FrameworkID: f.ID, Command: &command,
	}
	w.master.Send(link.Run{Framework: f, Executor: e, Tasks: []mesos.TaskInfo{{
		Name: task, TaskID: mesos.TaskID{Value: task}, AgentID: mesos.AgentID{Value: "S0"}, Executor: &e,
	}}})
	w.until("directory of "+task, func() bool {
		_, err := os.Stat(w.runDir(task))
		return err == nil
	})
}

// runDir returns the directory of an executor's latest run.
func (w *world) runDir(task string) string {
	return filepath.Join(w.config.WorkDir, "slaves/S0/frameworks/F0/executors/x-"+task+"/runs/latest")
}

// file returns a file in an executor's directory. It waits until the file exists and ends
// with a newline.
func (w *world) file(task, name string) string {
	w.Helper()
	var text []byte
	w.until("a file "+name, func() bool {
		var err error
		text, err = os.ReadFile(filepath.Join(w.runDir(task), name))
		return err == nil && bytes.HasSuffix(text, []byte("\n"))
	})
	return string(text)
}

// until polls for a condition without a notification.
func (w *world) until(what string, there func() bool) {
	w.Helper()
	for deadline := time.Now().Add(patience); !there(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			w.Fatalf("there is no %s", what)
		}
	}
}

func (w *world) pid(task, name string) int {
	w.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(w.file(task, name)))
	if err != nil {
		w.Fatal(err)
	}
	return pid
}

func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

// post makes a call for an executor. The caller has to close the body of the answer.
func (w *world) post(task string, c executor.Call, header ...string) *http.Response {
	w.Helper()
	c.FrameworkID, c.ExecutorID = f0, mesos.ExecutorID{Value: "x-" + task}
	body, err := c.Marshal()
	if err != nil {
		w.Fatal(err)
	}
	r, err := http.NewRequest("POST", fmt.Sprintf("http://127.0.0.1:%d/api/v1/executor", w.agent.Port()), bytes.NewReader(body))
	if err != nil {
		w.Fatal(err)
	}
	r.Header.Set("Content-Type", string(codecs.MediaTypeProtobuf))
	r.Header.Set("Accept", string(codecs.MediaTypeProtobuf))
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.Close = true
	answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		w.Fatal(err)
	}
	return answer
}

// call makes a call that must be accepted.
func (w *world) call(task string, c executor.Call) {
	w.Helper()
	w.refused(202, "", task, c)
}

// refused makes a call that must get this answer.
func (w *world) refused(status int, sentence, task string, c executor.Call, header ...string) {
	w.Helper()
	answer := w.post(task, c, header...)
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != status || string(text) != sentence {
		w.Fatalf("%v is answered %d %q, not %d %q", c.Type, answer.StatusCode, text, status, sentence)
	}
}

// status returns an update from an executor.
func status(task string, state mesos.TaskState, uuid byte) mesos.TaskStatus {
	return mesos.TaskStatus{
		TaskID: mesos.TaskID{Value: task}, State: &state, Source: mesos.SOURCE_EXECUTOR.Enum(),
		UUID: append(make([]byte, 15), uuid), Timestamp: ptr(1.5),
	}
}

func (w *world) say(task string, s mesos.TaskStatus) {
	w.Helper()
	w.call(task, executor.Call{Type: executor.Call_UPDATE, Update: &executor.Call_Update{Status: s}})
}

// stream is the subscription of an executor.
type stream struct {
	w      *world
	body   io.Closer
	events encoding.Decoder
}

func (w *world) subscribe(task string, s executor.Call_Subscribe, header ...string) *stream {
	w.Helper()
	answer := w.post(task, executor.Call{Type: executor.Call_SUBSCRIBE, Subscribe: &s}, header...)
	if answer.StatusCode != 200 {
		text, _ := io.ReadAll(answer.Body)
		w.Fatalf("SUBSCRIBE is answered %d %q", answer.StatusCode, text)
	}
	w.Cleanup(func() { answer.Body.Close() })
	return &stream{w, answer.Body, codecs.ByMediaType[codecs.MediaTypeProtobuf].NewDecoder(func() framing.Reader {
		return recordio.NewReader(answer.Body)
	})}
}

// next returns the next event, which must have this type.
func (s *stream) next(kind executor.Event_Type) *executor.Event {
	s.w.Helper()
	var e executor.Event
	if err := s.events.Decode(&e); err != nil {
		s.w.Fatalf("%v instead of %v", err, kind)
	}
	if e.Type != kind {
		s.w.Fatalf("%v comes, not %v", e, kind)
	}
	return &e
}

// ends checks that the stream has ended.
func (s *stream) ends() {
	s.w.Helper()
	var e executor.Event
	if err := s.events.Decode(&e); err == nil {
		s.w.Fatalf("%v comes, not the end", e)
	}
}
