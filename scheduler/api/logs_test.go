package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/observer/remote"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/joblogs"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
)

const webKey = "www/prod/web"

// logFixture is a server whose tasks have directories that the test writes.
type logFixture struct {
	*fixture
	local remote.Local
	down  sync.Map     // hosts that cannot be reached
	read  atomic.Int64 // lines that the agents have returned
}

func newLogFixture(t *testing.T, instances int) *logFixture {
	f := &logFixture{local: remote.Local(t.TempDir())}
	f.fixture = newFixture(t, service.Config{Observers: f})
	f.propose(fsm.Event{Framework: &fsm.Framework{ID: "f"}})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", instances), nil)
	return f
}

func (f *logFixture) ReadChunk(ctx context.Context, host string, c taskdir.Container, r taskdir.ChunkRequest) (*taskdir.Chunk, error) {
	if _, down := f.down.Load(host); down {
		return nil, errors.New("connection refused")
	}
	chunk, err := f.local.ReadChunk(ctx, host, c, r)
	f.read.Add(int64(len(chunk.Lines)))
	return chunk, err
}

func (f *logFixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// startTask runs the newest task of an instance on host hN, with a log that has one line for each
// of the given times, in seconds. The text of a line is its time.
func (f *logFixture) startTask(instance int, seconds ...int) (id string, dir task.Dir) {
	f.Helper()
	id, host := f.assignTask(instance)
	dir = f.writeTask(id, host, seconds...)
	f.report(id, fsm.TaskRunning)
	return id, dir
}

func (f *logFixture) assignTask(instance int) (id, host string) {
	f.Helper()
	f.store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: webKey, Instance: instance}].Task })
	host = fmt.Sprint("h", instance)
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: host, Host: host}})
	return id, host
}

func (f *logFixture) writeTask(id, host string, seconds ...int) task.Dir {
	f.Helper()
	run := task.RunID{Process: "p"}
	dir := task.Dir(filepath.Join(string(f.local), "slaves", host, "frameworks/f/executors", id, "runs/c"))
	f.check(os.MkdirAll(dir.Logs(run), 0o755))
	f.check(os.Symlink("c", filepath.Join(string(dir), "../latest")))
	process := task.DefaultProcess()
	process.Name, process.Cmdline = "p", "true"
	launch := task.Launch{Version: 1, ID: "t", Task: task.Task{Name: "web", Processes: []task.Process{process}, MaxFailures: 1}, Owner: "me", User: "me"}
	data, err := launch.Encode()
	f.check(errors.Join(err, os.WriteFile(dir.TaskJSON(), data, 0o644)))
	j, err := journal.Open(dir.Journal(), journal.Options{Reserve: -1}, nil)
	f.check(err)
	defer j.Close()
	for i, r := range []machine.Record{machine.Created{ID: "t", Name: "web", Format: 1}, machine.Attached{Pid: 1, Version: "test", BootID: "b"}, machine.Forking{RunID: run}} {
		f.check(j.Append(journal.Ordinary, machine.Encode(uint64(i+1), machine.Instant{Boot: 1, Wall: 1}, r)))
	}
	var log, index []byte
	var record [protocol.TimesRecordSize]byte
	for _, at := range seconds {
		protocol.PutTime(record[:], int64(at)*1000, int64(len(log)))
		index = append(index, record[:]...)
		log = fmt.Appendln(log, at)
	}
	path := filepath.Join(dir.Logs(run), "stdout")
	f.check(os.WriteFile(path, log, 0o644))
	f.check(os.WriteFile(filepath.Join(dir.Logs(run), protocol.TimesName("stdout")), index, 0o644))
	f.check(os.Chtimes(path, time.Time{}, time.Unix(int64(slices.Max(seconds)), 0)))
	return dir
}

func (f *logFixture) report(id string, status fsm.Status) {
	f.Helper()
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: status}})
}

// replace terminates a task in a way that creates its replacement at once.
func (f *logFixture) replace(id string, instance int) {
	f.Helper()
	f.propose(fsm.Event{Restarted: &fsm.Restarted{Job: "www/prod/web", Instances: []int{instance}}}) // a single batch, so it begins without a leader
	f.report(id, fsm.TaskKilled)
	f.propose(fsm.Event{RestartCanceled: &fsm.RestartCanceled{Job: "www/prod/web"}}) // a leader would end it
}

// open returns a stream without a connection, whose buffers would let it run ahead of the test.
func (f *logFixture) open(q v1.LogQuery) *joblogs.Stream {
	f.Helper()
	stream, err := newService(f, service.Config{Store: f.store, Observers: f}).Logs(service.Principal{Role: service.Deploy}, webKey, q)
	f.check(err)
	return stream
}

// logs returns the lines and the warnings for a query. It calls each, if not nil, after every
// batch.
func (f *logFixture) logs(q v1.LogQuery, each func(*v1.LogBatch) error) (lines []string, warnings string, err error) {
	ctx, cancel := context.WithTimeout(f.Context(), 5*time.Minute)
	defer cancel()
	var messages strings.Builder
	err = (&client.Client{URLs: []string{f.url}, ResponseTimeout: time.Minute}).Logs(ctx, webKey, q, func(batch *v1.LogBatch) error {
		for _, l := range batch.Lines {
			lines = append(lines, l.Raw())
		}
		for _, w := range batch.Warnings {
			fmt.Fprintln(&messages, w.Message)
		}
		if each == nil {
			return nil
		}
		return each(batch)
	})
	return lines, messages.String(), err
}

func TestLogsSelection(t *testing.T) {
	f := newLogFixture(t, 3) // the last instance stays pending
	old, _ := f.startTask(0, 1, 2)
	f.replace(old, 0)
	f.startTask(0, 3, 6, 7)
	f.startTask(1, 4, 5, 8)
	for _, c := range []struct {
		query v1.LogQuery
		want  string // the lines, or a part of the error
	}{
		{v1.LogQuery{}, "[3 4 5 6 7 8]"},
		{v1.LogQuery{Instances: []int{1}, Processes: []string{"p"}}, "[4 5 8]"},
		{v1.LogQuery{Lines: new(2)}, "[7 8]"},
		{v1.LogQuery{Lines: new(0)}, "[]"},
		{v1.LogQuery{Lines: new(99)}, "[3 4 5 6 7 8]"},
		{v1.LogQuery{Lines: new(2), Grep: "[3-6]"}, "[5 6]"},
		{v1.LogQuery{Since: time.Unix(4, 0), Until: time.Unix(6, 0)}, "[4 5 6]"},
		{v1.LogQuery{Until: time.Unix(3, 0), Lines: new(1)}, "[3]"},
		{v1.LogQuery{Since: time.Unix(6, 0)}, "[6 7 8]"},
		{v1.LogQuery{Stream: "stderr"}, "[]"},
		{v1.LogQuery{Previous: true}, "[1 2]"},
		{v1.LogQuery{Previous: true, Follow: true}, "[1 2]"},
		{v1.LogQuery{Previous: true, Instances: []int{1}}, "has a previous task"},
		{v1.LogQuery{Instances: []int{2}}, "has started yet"},
		{v1.LogQuery{Instances: []int{3}}, "has no instance 3"},
		{v1.LogQuery{Processes: []string{"q"}}, `has no process "q"`},
		{v1.LogQuery{Until: time.Unix(3, 0), Follow: true}, "cannot be combined"},
		{v1.LogQuery{Grep: "("}, "invalid search"},
		{v1.LogQuery{Lines: new(-1)}, "must be between"},
		{v1.LogQuery{Cursor: map[string]string{"x": "y"}}, "invalid cursor"},
	} {
		lines, warnings, err := f.logs(c.query, nil)
		if got := fmt.Sprint(lines, err); !strings.Contains(got, c.want) || warnings != "" || err != nil && c.want[0] == '[' {
			t.Errorf("%+v: got %s %s, want %s", c.query, got, warnings, c.want)
		}
	}
}

func TestLogsFilterOnAgentAndKeepBytes(t *testing.T) {
	f := newLogFixture(t, 1)
	_, dir := f.startTask(0, 1, 2, 3)
	const binary = "x\xff\x00\x1b[2J"
	f.check(os.WriteFile(filepath.Join(dir.Logs(task.RunID{Process: "p"}), "stderr"), []byte(binary), 0o644))
	lines, _, err := f.logs(v1.LogQuery{Grep: "x"}, nil)
	if err != nil || !slices.Equal(lines, []string{binary}) || f.read.Load() != 1 {
		t.Errorf("got %q, %v after reading %d lines; want %q after 1", lines, err, f.read.Load(), binary)
	}
}

func TestLogsNotConfigured(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	var refusal v1.Refusal
	if f.do(http.MethodPost, webPath+"/logs", "{}", &refusal); !strings.Contains(refusal.Error, "--logs-listen") {
		t.Errorf("got %q, want instructions", refusal.Error)
	}
}

// A cursor grows with the job, so it may exceed the limit of other requests.
func TestLogsCursorOfLargestJob(t *testing.T) {
	needs.Time(t)
	f := newLogFixture(t, 1)
	f.startTask(0, 1)
	positions := "since="
	for _, process := range []string{"server", "sidecar", "log-shipper", "exporter"} {
		positions += fmt.Sprintf("&%s%%2Fstdout=%s&%[1]s%%2Fstderr=%[2]s", process, "12-ffffffffffffffff-100000000")
	}
	cursor := map[string]string{"after": "0"}
	for i := range task.MaxInstances {
		cursor[fmt.Sprintf("www-prod-web-%d-0123456789abc", i)] = positions
	}
	if _, _, err := f.logs(v1.LogQuery{Cursor: cursor}, nil); err != nil {
		t.Errorf("a cursor of %d tasks: %v", task.MaxInstances, err)
	}
	cursor = map[string]string{"after": "0"}
	for i := range 50_000 {
		cursor[fmt.Sprint(i)] = "since="
	}
	if _, _, err := f.logs(v1.LogQuery{Cursor: cursor}, nil); client.StatusCode(err) != http.StatusBadRequest {
		t.Errorf("a cursor of %d keys: got %v, want status 400", len(cursor), err)
	}
}

// The cursor of another job's task gives no access to it.
func TestLogsCursorOfAnotherJob(t *testing.T) {
	f := newLogFixture(t, 1)
	id, _ := f.startTask(0, 1)
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("other", 1), nil)
	query := v1.LogQuery{Cursor: map[string]string{"after": "1", id: "since="}}
	err := (&client.Client{URLs: []string{f.url}}).Logs(t.Context(), "www/prod/other", query, func(*v1.LogBatch) error { return nil })
	if err != nil || f.read.Load() > 0 {
		t.Errorf("got %v after reading %d lines, want none", err, f.read.Load())
	}
}

func TestLogsResumeAfterEveryBatch(t *testing.T) {
	needs.Time(t)
	const instances, total, last = 3, 6000, 5000
	f := newLogFixture(t, instances)
	var seconds [instances][]int
	var want []string
	for at := 1; at <= total; at++ {
		seconds[at%7%instances] = append(seconds[at%7%instances], at)
		want = append(want, fmt.Sprint(at))
	}
	for i := range instances {
		f.startTask(i, seconds[i]...)
	}
	errInterrupted := errors.New("interrupted")
	query := v1.LogQuery{Lines: new(last), Cursor: map[string]string{}}
	var got []string
	responses := 0
	for err := errInterrupted; err != nil; responses++ {
		var lines []string
		lines, _, err = f.logs(query, func(batch *v1.LogBatch) error {
			maps.Copy(query.Cursor, batch.Cursor)
			if len(batch.Lines) > 0 && !batch.End {
				return errInterrupted
			}
			return nil
		})
		if err != nil && !errors.Is(err, errInterrupted) {
			t.Fatal(err)
		}
		got = append(got, lines...)
	}
	if !slices.Equal(got, want[total-last:]) || responses < 10 {
		t.Errorf("got %d lines in %d responses, want the last %d in order, in many responses", len(got), responses, last)
	}
}

func TestLogsWithUnreadableTasks(t *testing.T) {
	f := newLogFixture(t, 3)
	f.startTask(0, 1)
	f.startTask(1, 2)
	_, dir := f.startTask(2, 3)
	f.down.Store("h1", true)
	f.check(os.RemoveAll(filepath.Dir(string(dir))))
	lines, warnings, err := f.logs(v1.LogQuery{}, nil)
	if err != nil || !slices.Equal(lines, []string{"1"}) || !strings.Contains(warnings, "on h1: connection refused") || !strings.Contains(warnings, "removed its sandbox") {
		t.Errorf("got %q, %q, %v; want the first instance and two warnings", lines, warnings, err)
	}
}

func TestLogsOfCollectedSandbox(t *testing.T) {
	f := newLogFixture(t, 1)
	id, dir := f.startTask(0, 1)
	f.replace(id, 0)
	f.check(os.RemoveAll(filepath.Dir(string(dir))))
	_, warnings, err := f.logs(v1.LogQuery{Task: id}, nil)
	if err != nil || !strings.Contains(warnings, "garbage collected") || strings.Contains(warnings, "not started") {
		t.Errorf("got %q, %v; want a warning that the logs were collected", warnings, err)
	}
}

// A follower gets the lines of an agent that returns, and of a task that it never saw running.
func TestLogsFollow(t *testing.T) {
	needs.Time(t)
	f := newLogFixture(t, 2)
	first, _ := f.startTask(0, 1)
	other, _ := f.startTask(1, 2)
	f.down.Store("h1", true)
	stream := f.open(v1.LogQuery{Follow: true})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var lines []string
	var warnings []v1.LogWarning
	f.check(stream.Run(ctx, func(batch *v1.LogBatch) error { // the stream waits for this function
		warnings = append(warnings, batch.Warnings...)
		for _, l := range batch.Lines {
			lines = append(lines, l.Line)
			if l.Line != "1" {
				continue
			}
			f.replace(first, 0)
			brief, _ := f.startTask(0, 3)
			f.mustDo(http.MethodPost, webPath+"/kill", "{}", nil)
			f.report(brief, fsm.TaskKilled)
			f.report(other, fsm.TaskKilled)
			f.down.Clear()
		}
		return nil
	}))
	slices.Sort(lines)
	if !slices.Equal(lines, []string{"1", "2", "3"}) || len(warnings) != 1 || warnings[0].Host != "h1" {
		t.Errorf("got %q and %+v, want three lines and one warning about h1", lines, warnings)
	}
}

// A task that is lost before it starts can still start when its agent returns.
func TestLogsFollowLostTask(t *testing.T) {
	needs.Time(t)
	f := newLogFixture(t, 2)
	lost, host := f.assignTask(0)
	stream := f.open(v1.LogQuery{Follow: true})
	f.report(lost, fsm.TaskLost)
	f.startTask(1, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	errFound := errors.New("found")
	err := stream.Run(ctx, func(batch *v1.LogBatch) error {
		for _, l := range batch.Lines {
			if l.Task == lost {
				return errFound
			}
			f.writeTask(lost, host, 2) // the first round has read from both tasks
		}
		return nil
	})
	if !errors.Is(err, errFound) {
		t.Errorf("got %v, want the line of the lost task", err)
	}
}

// Nothing is read ahead for a client that does not read.
func TestLogsSlowReader(t *testing.T) {
	f := newLogFixture(t, 1)
	_, dir := f.startTask(0, 1)
	const total = 20_000
	f.check(os.WriteFile(filepath.Join(dir.Logs(task.RunID{Process: "p"}), "stderr"), []byte(strings.Repeat("x\n", total)), 0o644))
	stream := f.open(v1.LogQuery{Stream: "stderr"})
	var sent, maxAhead int64
	f.check(stream.Run(t.Context(), func(batch *v1.LogBatch) error {
		maxAhead = max(maxAhead, f.read.Load()-sent)
		sent += int64(len(batch.Lines))
		return nil
	}))
	if sent != total || maxAhead > taskdir.MaxChunkSize/100 {
		t.Errorf("sent %d lines with up to %d buffered, want %d with one chunk", sent, maxAhead, total)
	}
}

// An idle stream has frequent heartbeats if the client requests them.
func TestLogsFastHeartbeats(t *testing.T) {
	needs.Time(t)
	f := newLogFixture(t, 1)
	f.startTask(0, 1)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, f.url+webPath+"/logs", strings.NewReader(`{"follow": true}`))
	f.check(err)
	req.Header.Set("Dewar-Heartbeat", "true")
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(req) // too short for five of the usual heartbeats
	f.check(err)
	defer resp.Body.Close()
	if got := resp.Header.Get("Dewar-Heartbeat"); got != "0.5" {
		t.Errorf("Dewar-Heartbeat = %q, want 0.5", got)
	}
	for decoder, n := json.NewDecoder(resp.Body), 0; n < 7; n++ { // the first two may have content
		f.check(decoder.Decode(&v1.LogBatch{}))
	}
}
