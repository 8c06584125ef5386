package master_test

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/framing"
	api "github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/recordio"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/master"
)

// operate makes a call of the operator API. The response is in JSON or protobuf.
func operate(t *testing.T, m *master.Master, media string, call *api.Call) *http.Response {
	t.Helper()
	body, err := call.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	r, _ := http.NewRequest(http.MethodPost, "http://"+m.Addr()+"/api/v1", bytes.NewReader(body))
	r.Header.Set("Content-Type", string(codecs.MediaTypeProtobuf))
	r.Header.Set("Accept", media)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func launchTask(t *testing.T, m *master.Master) (*framework, *agent) {
	t.Helper()
	a := connect(t, m, link.Register{Agent: agentInfo(2), Port: 5051})
	f := subscribe(t, m, nil)
	offer := f.next(scheduler.Event_OFFERS).Offers.Offers[0]
	f.call(&scheduler.Call{Type: scheduler.Call_ACCEPT, Accept: &scheduler.Call_Accept{
		OfferIDs: []mesos.OfferID{offer.ID},
		Operations: []mesos.Offer_Operation{{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: []mesos.TaskInfo{{
			Name: "t1", TaskID: mesos.TaskID{Value: "t1"}, AgentID: offer.AgentID, Resources: []mesos.Resource{scalar("cpus", 1)},
			Executor: &mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "x"}, Command: &mesos.CommandInfo{}},
		}}}}},
	}})
	expectMessage[link.Run](a)
	return f, a
}

// All responses of the operator API can be encoded and decoded, in JSON and in protobuf.
func TestOperatorResponses(t *testing.T) {
	m := start(t, master.Config{AllocationInterval: 10 * time.Millisecond})
	f, _ := launchTask(t, m)
	for _, media := range []string{string(codecs.MediaTypeJSON), string(codecs.MediaTypeProtobuf)} {
		for _, c := range []struct {
			call api.Call_Type
			sees string
		}{
			{api.Call_GET_HEALTH, "true"}, {api.Call_GET_VERSION, "1.11.0"}, {api.Call_GET_MASTER, "master@127.0.0.1"},
			{api.Call_GET_STATE, "t1"}, {api.Call_GET_TASKS, "TASK_STAGING"}, {api.Call_GET_EXECUTORS, f.id.Value},
			{api.Call_GET_AGENTS, "localhost"}, {api.Call_GET_FRAMEWORKS, "probe"}, {api.Call_GET_ROLES, f.id.Value},
			{api.Call_GET_MAINTENANCE_SCHEDULE, ""}, {api.Call_GET_MAINTENANCE_STATUS, ""},
		} {
			resp := operate(t, m, media, &api.Call{Type: c.call})
			var got api.Response
			body, _ := io.ReadAll(resp.Body)
			if media == string(codecs.MediaTypeJSON) {
				if err := got.UnmarshalJSON(body); err != nil {
					t.Errorf("%s: %v: %s", c.call, err, body)
				}
			} else if err := got.Unmarshal(body); err != nil {
				t.Errorf("%s: %v", c.call, err)
			}
			if text := got.String(); resp.StatusCode != http.StatusOK || got.Type.String() != c.call.String() || !strings.Contains(text, c.sees) {
				t.Errorf("%s: %s %s, without %s", c.call, resp.Status, text, c.sees)
			}
		}
	}
	if resp := operate(t, m, "", &api.Call{Type: api.Call_GET_QUOTA}); resp.StatusCode != http.StatusNotImplemented {
		t.Errorf("GET_QUOTA: %s", resp.Status)
	}
}

// A subscribed operator gets the state, and then all changes.
func TestOperatorSubscription(t *testing.T) {
	m := start(t, master.Config{AllocationInterval: 10 * time.Millisecond})
	resp := operate(t, m, string(codecs.MediaTypeProtobuf), &api.Call{Type: api.Call_SUBSCRIBE})
	events := codecs.ByMediaType[codecs.MediaTypeProtobuf].NewDecoder(func() framing.Reader { return recordio.NewReader(resp.Body) })
	f, _ := launchTask(t, m)
	f.call(&scheduler.Call{Type: scheduler.Call_TEARDOWN})
	for _, want := range []api.Event_Type{
		api.Event_SUBSCRIBED, api.Event_HEARTBEAT, api.Event_AGENT_ADDED, api.Event_FRAMEWORK_ADDED, api.Event_TASK_ADDED, api.Event_FRAMEWORK_REMOVED,
	} {
		var e api.Event
		if err := events.Decode(&e); err != nil || e.Type != want {
			t.Fatalf("got %v, %v, want %s", &e, err, want)
		}
	}
}

// The read-only endpoints require the master's credentials.
func TestEndpointsAuthenticate(t *testing.T) {
	m := start(t, master.Config{Principal: "dewar", Secret: "right"})
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, path := range []string{"/slaves", "/roles", "/master/slaves", "/master/roles"} {
		for user, want := range map[string]int{"": http.StatusUnauthorized, "dewar:wrong@": http.StatusUnauthorized, "dewar:right@": http.StatusOK} {
			resp, err := client.Get("http://" + user + m.Addr() + path)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("GET %s as %q: %s, want %d", path, user, resp.Status, want)
			}
		}
	}
}
