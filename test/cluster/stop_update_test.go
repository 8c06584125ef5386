package cluster_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
)

const abortWarning = "warning: the stop has aborted the update of www/prod/web to revision "

// The advice must lead to the release before the update, and not to the one before that.
func TestStopSaysHowToUndoItsAbortedUpdate(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		const advice = "job revert --to 2 " + web
		f.create("web", checked("instances: 2", "1", "v0"))
		f.expect(0, "job update --wait "+f.JobFile("web", checked("instances: 2", "1", "v1")))
		f.Dewar("job", "update", f.JobFile("web", checked("instances: 2", "1", "v2 ready=never")))
		time.Sleep(10 * time.Second)
		f.expect(0, "job stop --wait "+web, abortWarning+"3", `"dewar `+advice+`"`)
		if output := f.Dewar("job", "stop", web); strings.Contains(output, "update") {
			f.Errorf("a stop without an update printed:\n%s", output)
		}
		f.expect(0, advice+" --wait")
		f.expectVersion(2, "v1")
	})
}

func TestStopWithNothingToUndo(t *testing.T) {
	for name, tt := range map[string]struct {
		before, after string
		revision      string
	}{
		"first deployment": {after: checked("instances: 1", "1", "v1 ready=never"), revision: "1"},
		"held":             {before: smallOld, after: largeNew, revision: "2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				if tt.before != "" {
					f.create("web", tt.before)
				}
				f.Dewar("job", "update", f.JobFile("web", tt.after))
				time.Sleep(10 * time.Second)
				f.expect(0, "job stop "+web, abortWarning+tt.revision+"\n")
			})
		})
	}
}

// The response to the first attempt is lost.
func TestRepeatedStopKeepsItsWarning(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.create("web", smallOld)
		f.Dewar("job", "update", f.JobFile("web", restartless("instances: 1", "1", "v2 ready=never")))
		first := f.postWithKey("/v1/jobs/"+web+"/kill", "stop-1")
		time.Sleep(time.Second)
		again := f.postWithKey("/v1/jobs/"+web+"/kill", "stop-1")
		if first.Warning == "" || !again.Again || again.Warning != first.Warning {
			f.Errorf("got %+v and then %+v, want the same warning twice", first, again)
		}
	})
}

// postWithKey sends an empty request with an Idempotency-Key to the leader.
func (f fixture) postWithKey(path, key string) (done v1.Done) {
	f.Helper()
	request := must(http.NewRequestWithContext(f.Context(), http.MethodPost, f.Leader().URL+path, strings.NewReader("{}")))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", key)
	response := must(f.HTTP.Do(request))
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&done); err != nil {
		f.Fatal(err)
	}
	return done
}
