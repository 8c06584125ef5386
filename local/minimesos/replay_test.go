package minimesos_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/master"
)

// player replays a recorded conversation: it repeats the recorded calls and events, and
// compares the responses.
type player struct {
	t         *testing.T
	name      string
	lines     []*line
	cues      []unrecordedEvent
	cluster   *minimesos.Cluster
	listener  executorListener
	ids       idMap
	clients   map[string]*client             // by their names in the recording
	executors map[string]*controlledExecutor // by executor id
	last      string                         // the executor that made the last call
	newest    *controlledExecutor            // the executor that was started last
	thaw      func()

	seen      map[string]bool // UUIDs of the updates received
	restarted bool            // whether master or agent was stopped; they may then resend updates
}

func TestReplay(t *testing.T) {
	traces, err := filepath.Glob("testdata/traces/*.jsonl")
	if err != nil || len(traces) == 0 {
		t.Fatalf("find the recorded conversations: %v, %v", traces, err)
	}
	traces = slices.DeleteFunc(traces, func(path string) bool { return slices.Contains(timedTraces, filepath.Base(path)) })
	var replayed atomic.Int32
	t.Run("of", func(t *testing.T) {
		for _, path := range traces {
			name := strings.TrimSuffix(filepath.Base(path), ".jsonl")
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				p := &player{t: t, name: name, lines: readTrace(t, name), cues: unrecordedEvents[name]}
				if name == "command-task" {
					p.playCommands()
				} else {
					p.play()
				}
				replayed.Add(1)
			})
		}
	})
	if int(replayed.Load()) < len(traces) {
		return // some tests were skipped or not selected
	}
	for _, d := range knownDifferences {
		if !d.found.Load() {
			t.Errorf("known difference %q of %q no longer occurs; remove it from the table", d.substring, d.trace)
		}
	}
}

// recordedConfig returns the configuration of the recorded master and agent. setups contains
// exceptions.
func recordedConfig(dir string) minimesos.Config {
	scalar := func(name string, value float64) mesos.Resource {
		return mesos.Resource{Name: name, Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: value}}
	}
	text := func(name, value string) mesos.Attribute {
		return mesos.Attribute{Name: name, Type: mesos.TEXT, Text: &mesos.Value_Text{Value: value}}
	}
	return minimesos.Config{
		Dir: dir,
		Master: master.Config{
			AllocationInterval: time.Hour, // offers are made only after REVIVE
		},
		Agent: agent.Config{
			Resources: []mesos.Resource{
				scalar("cpus", 2), scalar("mem", 2048), scalar("disk", 4096),
				{Name: "ports", Type: mesos.RANGES.Enum(), Ranges: &mesos.Value_Ranges{Range: []mesos.Value_Range{{Begin: 31000, End: 32000}}}},
			},
			Attributes:    []mesos.Attribute{text("rack", "r1"), text("zone", "z1")},
			ShutdownGrace: time.Hour, RecoveryTimeout: 2 * time.Minute, // no recorded executor outlasts its 5 s, but a busy host could
		},
	}
}

func (p *player) play() {
	p.start(setups[p.name])
	for _, l := range p.lines {
		for len(p.cues) > 0 && p.cues[0].at <= l.T {
			p.cues[0].do(p)
			p.cues = p.cues[1:]
		}
		p.step(l)
	}
	for caller, c := range p.clients {
		for _, event := range c.remaining() {
			if !p.seen[uuidOf(event)] { // otherwise it was resent because the acknowledgment was late
				p.reportDifference("%s received an extra event: %v", caller, event)
			}
		}
	}
}

func (p *player) step(l *line) {
	switch l.Dir {
	case "env":
		p.waitForExecutor(l)
	case "->":
		p.call(l)
	case "<-":
		if l.Who != "operator" { // the response to its call
			p.expectRecorded(l)
		}
	case "note":
		p.playNote(l)
	}
}

func (p *player) start(setup func(*minimesos.Config)) {
	p.listener = listenForExecutors(p.t)
	config := recordedConfig(p.t.TempDir())
	config.Agent.Log = p.t.Logf
	if setup != nil {
		setup(&config)
	}
	c, err := minimesos.Start(config)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		if err := c.Close(); err != nil {
			p.t.Errorf("close the cluster: %v", err)
		}
	})
	self, err := os.Executable()
	if err != nil {
		p.t.Fatal(err)
	}
	p.cluster, p.clients, p.executors, p.seen = c, map[string]*client{}, map[string]*controlledExecutor{}, map[string]bool{}
	p.ids = idMap{
		"127.0.0.1:5050": c.Master(),
		"127.0.0.1:5051": c.Agent(0),
		"5secs":          "1hrs",
		"/var/probe/" + strings.TrimSuffix(p.name, "-in-cgroup-v1") + ".jsonl": p.listener.path,
		"exec /usr/bin/python3 /opt/probe/probe.py executor":                   "exec " + self,
		"exec /usr/bin/python3 /opt/probe/probe.py keep":                       "exec " + self,
	}
}

// reportDifference fails the test, unless the difference is a known one.
func (p *player) reportDifference(format string, args ...any) {
	p.t.Helper()
	text := fmt.Sprintf(format, args...)
	for _, d := range knownDifferences {
		if (d.trace == "" || d.trace == p.name) && strings.Contains(text, d.substring) {
			d.found.Store(true)
			return
		}
	}
	p.t.Error(text)
}

// waitForExecutor waits for an executor that the agent starts. If an executor died below a
// surviving process, its successor belongs to the same controlledExecutor.
func (p *player) waitForExecutor(l *line) {
	id := l.Body.text("MESOS_EXECUTOR_ID")
	if p.executors[id] == nil {
		p.executors[id] = p.listener.next(p.t)
		p.newest = p.executors[id]
	}
	env := map[string]any{}
	for name, value := range p.executors[id].Env {
		env[name] = strings.ReplaceAll(value, p.cluster.WorkDir(0), "/var/lib/mesos/agent")
	}
	p.compare(l, "environment", map[string]any(l.Body), env)
}

func (p *player) compare(l *line, what string, recorded, actual any) {
	p.t.Helper()
	for _, difference := range p.ids.differences(what, recorded, actual) {
		p.reportDifference("%.3f %s: %s", l.T, l.Who, difference)
	}
}

// call makes a recorded call and compares the response.
func (p *player) call(l *line) {
	if l.Body == nil {
		l = reconstructCall(l)
	}
	c := p.clients[l.Who]
	if c == nil {
		url := "http://" + p.cluster.Master() + "/api/v1/scheduler"
		if l.isExecutor() {
			url = "http://" + p.cluster.Agent(0) + "/api/v1/executor"
		} else if l.Who == "operator" {
			url = "http://" + p.cluster.Master() + "/api/v1"
		}
		c = newClient(p.t, url)
		p.clients[l.Who] = c
	}
	if l.isExecutor() {
		p.last = l.Who
	}
	call := p.ids.translate(l.Body).(map[string]any)
	header := map[string]string{}
	if !l.isExecutor() && l.kind() != "SUBSCRIBE" && !strings.HasPrefix(l.Note, "All non-subscribe") {
		header["Mesos-Stream-Id"] = c.stream
	}
	if sent, ok := strings.CutPrefix(l.Note, "The stream ID '"); ok {
		header["Mesos-Stream-Id"], _, _ = strings.Cut(p.ids.translate(sent).(string), "'")
	}
	resp, text, err := c.send(call, header)
	for err == nil && resp.StatusCode == http.StatusServiceUnavailable && l.Status != resp.StatusCode {
		time.Sleep(10 * time.Millisecond) // like a scheduler that waits for a recovering master
		resp, text, err = c.send(call, header)
	}
	if err != nil {
		p.t.Fatalf("%.3f %s: %s: %v", l.T, l.Who, l.kind(), err)
	}
	if resp.StatusCode != l.Status || l.Note != "" && !p.ids.same(l.Note, text) {
		p.t.Fatalf("%.3f %s: %s: got %d %q, want %d %q", l.T, l.Who, l.kind(), resp.StatusCode, text, l.Status, l.Note)
	}
	for name, value := range l.Headers {
		if name != "Transfer-Encoding" && !p.ids.same(value, resp.Header.Get(name)) {
			p.reportDifference("%.3f %s: %s: got header %s %q, want %q", l.T, l.Who, l.kind(), name, resp.Header.Get(name), value)
		}
	}
}

// expectRecorded waits for an event, and compares it.
func (p *player) expectRecorded(l *line) {
	if l.kind() == "HEARTBEAT" && l.T > 15 {
		return // only the first heartbeat, which is sent immediately, is compared
	}
	if status, ok := l.Body.at("failure", "status").(float64); ok {
		p.exitExecutor(l, int(status))
	}
	event := p.next(l)
	for p.restarted && p.seen[uuidOf(event)] {
		p.sendCall(l, acknowledge(event)) // the first acknowledgement was lost with the killed process
		event = p.next(l)
	}
	if event == nil {
		p.t.Fatalf("%.3f %s: got no event, want %v", l.T, l.Who, l.Body)
	}
	if event.text("type") != l.kind() {
		p.t.Fatalf("%.3f %s: got %v, want %v", l.T, l.Who, event, l.Body)
	}
	if id := event.text("subscribed", "framework_id", "value"); id != "" {
		p.clients[l.Who].framework = id
	}
	sortResources(l.Body)
	sortResources(event)
	p.seen[uuidOf(event)] = uuidOf(event) != ""
	p.compare(l, l.kind(), map[string]any(l.Body), map[string]any(event))
}

// next returns the event that corresponds to l. For offers it sends REVIVE until there
// are some.
func (p *player) next(l *line) tree {
	c := p.clients[l.Who]
	if l.kind() != "OFFERS" {
		return c.next(laneOf(l.Body))
	}
	for deadline := time.Now().Add(waitTimeout); time.Now().Before(deadline); {
		p.sendCall(l, map[string]any{"type": "REVIVE"})
		if event := c.within(100*time.Millisecond, "OFFERS"); event != nil {
			return event
		}
	}
	return nil
}

func uuidOf(event tree) string { return event.text("update", "status", "uuid") }

// acknowledge returns the call that acknowledges an update.
func acknowledge(event tree) map[string]any {
	status := event.at("update", "status").(map[string]any)
	return map[string]any{"type": "ACKNOWLEDGE", "acknowledge": map[string]any{
		"agent_id": status["agent_id"], "task_id": status["task_id"], "uuid": status["uuid"],
	}}
}

// sendCall makes a call that was not recorded, for the scheduler that receives l.
func (p *player) sendCall(l *line, call map[string]any) {
	p.t.Helper()
	c := p.clients[l.Who]
	call["framework_id"] = map[string]any{"value": c.framework}
	resp, text, err := c.send(call, map[string]string{"Mesos-Stream-Id": c.stream})
	if err != nil || resp.StatusCode != http.StatusAccepted {
		p.t.Fatalf("%s: got %v, %s; want status 202", call["type"], err, text)
	}
}

// exitExecutor makes an executor's process exit as recorded, unless the agent had killed it.
func (p *player) exitExecutor(l *line, status int) {
	x := p.executors[l.Body.text("failure", "executor_id", "value")]
	if x != nil && x.Env["PROBE_MODE"] != "never-subscribe" {
		x.exit(p.t, status)
	}
}
