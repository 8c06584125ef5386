package master_test

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/framing"
	"github.com/mesos/mesos-go/api/v1/lib/recordio"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/internal/minimesos/link"
	"github.com/dewarhq/dewar/internal/minimesos/master"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is how long a test waits; long, because the machine may be busy.
const patience = 30 * time.Second

// framework is a scheduler that uses protobuf.
type framework struct {
	t      testing.TB
	url    string
	client *http.Client
	id     *mesos.FrameworkID
	stream string
	body   io.Closer
	events encoding.Decoder
}

func subscribe(t testing.TB, m *master.Master, id *mesos.FrameworkID) *framework {
	t.Helper()
	f := &framework{t: t, url: "http://" + m.Addr() + "/api/v1/scheduler", client: &http.Client{Transport: &http.Transport{}}, id: id}
	t.Cleanup(f.close)
	checkpoint, timeout := true, 60.0
	answer := f.post(&scheduler.Call{Type: scheduler.Call_SUBSCRIBE, FrameworkID: id, Subscribe: &scheduler.Call_Subscribe{
		FrameworkInfo: &mesos.FrameworkInfo{
			User: "root", Name: "probe", ID: id, Checkpoint: &checkpoint, FailoverTimeout: &timeout, Roles: []string{"*"},
			Capabilities: []mesos.FrameworkInfo_Capability{
				{Type: mesos.FrameworkInfo_Capability_MULTI_ROLE}, {Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE},
			},
		},
	}})
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("SUBSCRIBE: %s", answer.Status)
	}
	f.stream, f.body = answer.Header.Get("Mesos-Stream-Id"), answer.Body
	f.events = codecs.ByMediaType[codecs.MediaTypeProtobuf].NewDecoder(func() framing.Reader { return recordio.NewReader(answer.Body) })
	f.id = f.next(scheduler.Event_SUBSCRIBED).Subscribed.FrameworkID
	return f
}

func (f *framework) close() {
	if f.body != nil {
		f.body.Close()
	}
	f.client.CloseIdleConnections()
}

func (f *framework) post(c *scheduler.Call) *http.Response {
	f.t.Helper()
	body, err := c.Marshal()
	if err != nil {
		f.t.Fatal(err)
	}
	r, _ := http.NewRequest("POST", f.url, bytes.NewReader(body))
	r.Header.Set("Content-Type", string(codecs.MediaTypeProtobuf))
	r.Header.Set("Accept", string(codecs.MediaTypeProtobuf))
	if f.stream != "" {
		r.Header.Set("Mesos-Stream-Id", f.stream)
	}
	answer, err := f.client.Do(r)
	if err != nil {
		f.t.Fatal(err)
	}
	return answer
}

func (f *framework) call(c *scheduler.Call) {
	f.t.Helper()
	c.FrameworkID = f.id
	answer := f.post(c)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusAccepted {
		why, _ := io.ReadAll(answer.Body)
		f.t.Fatalf("%s: %s: %s", c.Type, answer.Status, why)
	}
}

// next returns the next event, without heartbeats. It must have this type; UNKNOWN
// accepts any.
func (f *framework) next(want scheduler.Event_Type) *scheduler.Event {
	f.t.Helper()
	for {
		e := &scheduler.Event{}
		if err := f.events.Decode(e); err != nil {
			f.t.Fatalf("wait for %s: %v", want, err)
		}
		if e.Type == want || want == scheduler.Event_UNKNOWN {
			return e
		}
		if e.Type != scheduler.Event_HEARTBEAT {
			f.t.Fatalf("%v came, not %s", e, want)
		}
	}
}

// agent is the agent's end of a connection.
type agent struct {
	t    testing.TB
	end  *link.Conn
	id   *mesos.AgentID
	came []link.Message
}

func connect(t testing.TB, m *master.Master, r link.Register) *agent {
	t.Helper()
	ours, theirs := link.Pipe()
	m.Connect(ours)
	theirs.Send(r)
	a := &agent{t: t, end: theirs}
	registered := hear[link.Registered](a)
	a.id = &registered.Agent
	return a
}

// hear returns the next message, without pings. It must be of this type.
func hear[M link.Message](a *agent) M {
	a.t.Helper()
	late := time.After(patience)
	for {
		for len(a.came) > 0 {
			message := a.came[0]
			a.came = a.came[1:]
			if wanted, ok := message.(M); ok {
				return wanted
			} else if _, ok := message.(link.Ping); !ok {
				a.t.Fatalf("%T came, not %T", message, wanted)
			}
			a.end.Send(link.Pong{})
		}
		select {
		case <-a.end.Ready():
			messages, ok := a.end.Take()
			if a.came = messages; !ok {
				a.t.Fatal("the line is closed")
			}
		case <-late:
			var wanted M
			a.t.Fatalf("no %T came", wanted)
		}
	}
}

func host(cpus float64) mesos.AgentInfo {
	return mesos.AgentInfo{Hostname: "localhost", Resources: []mesos.Resource{
		scalar("cpus", cpus), scalar("mem", 2048),
	}}
}

func scalar(name string, value float64) mesos.Resource {
	return mesos.Resource{Name: name, Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: value}}
}

func start(t testing.TB, c master.Config) *master.Master {
	t.Helper()
	m, err := master.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// A task is launched, runs, survives a restart of the master, and is killed.
func TestTaskOutlivesTheMaster(t *testing.T) {
	config := master.Config{AllocationInterval: 10 * time.Millisecond, Registry: filepath.Join(t.TempDir(), "registry")}
	config.Log = t.Logf
	m := start(t, config)
	a := connect(t, m, link.Register{Agent: host(2), Port: 5051})
	f := subscribe(t, m, nil)
	offer := f.next(scheduler.Event_OFFERS).Offers.Offers[0]
	task := mesos.TaskInfo{
		Name: "t1", TaskID: mesos.TaskID{Value: "t1"}, AgentID: offer.AgentID,
		Resources: []mesos.Resource{scalar("cpus", 0.5)}, Command: &mesos.CommandInfo{},
	}
	f.call(&scheduler.Call{Type: scheduler.Call_ACCEPT, Accept: &scheduler.Call_Accept{
		OfferIDs:   []mesos.OfferID{offer.ID},
		Operations: []mesos.Offer_Operation{{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: []mesos.TaskInfo{task}}}},
	}})
	run := hear[link.Run](a)
	uuid := []byte("0123456789abcdef")
	running := mesos.TaskStatus{TaskID: task.TaskID, AgentID: a.id, State: mesos.TASK_RUNNING.Enum(), UUID: uuid}
	a.end.Send(link.Update{Framework: *f.id, Status: running, Latest: mesos.TASK_RUNNING})
	if s := f.next(scheduler.Event_UPDATE).Update.Status; s.GetState() != mesos.TASK_RUNNING {
		t.Errorf("told: %v", s)
	}
	f.call(&scheduler.Call{Type: scheduler.Call_ACKNOWLEDGE, Acknowledge: &scheduler.Call_Acknowledge{AgentID: *a.id, TaskID: task.TaskID, UUID: uuid}})
	hear[link.Acknowledge](a)

	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	f.close()
	m = start(t, config)
	info := host(2)
	info.ID = a.id
	back := connect(t, m, link.Register{
		Agent: info, Port: 5051, Frameworks: []mesos.FrameworkInfo{run.Framework},
		Tasks: []link.Task{{Framework: *f.id, Info: run.Tasks[0], Latest: running}},
	})
	if *back.id != *a.id {
		t.Errorf("the agent was %v and is %v", a.id, back.id)
	}
	f = subscribe(t, m, f.id)
	hear[link.UpdateFramework](back)
	if got := f.next(scheduler.Event_OFFERS).Offers.Offers[0].Resources[0].Scalar.Value; got != 1.5 {
		t.Errorf("%v cpus are offered beside the task, not 1.5", got)
	}
	f.call(&scheduler.Call{Type: scheduler.Call_KILL, Kill: &scheduler.Call_Kill{TaskID: task.TaskID}})
	hear[link.Kill](back)
}

func TestMasterThatRecoversSaysSo(t *testing.T) {
	m := start(t, master.Config{Recovery: time.Hour})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Post("http://"+m.Addr()+"/api/v1", "application/json", bytes.NewReader([]byte(`{"type":"GET_HEALTH"}`)))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if why, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusServiceUnavailable || string(why) != "Master has not finished recovery" {
		t.Errorf("%s: %s", answer.Status, why)
	}
}
