package cluster_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// smokeTested returns a file with a version of web, and a smoke test with the given behavior.
func (f fixture) smokeTested(version, smoke string) string {
	return f.appFile(versioned("web", 1, version, ""), "smoke, "+batchOf(smoke))
}

// Another command succeeds with the new web while the smoke test is running.
func TestAtomicUndoesDespiteBystander(t *testing.T) {
	needs.Time(t)
	for _, name := range []string{"unchanged", "another job changed", "first command killed"} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job run "+f.smokeTested("v1", "exit=1s"))
				release := "job run --atomic " + f.smokeTested("v2", "exit=2m status=1")
				others := []string{versioned("web", 1, "v2", "")}
				var kill killPoint
				switch name {
				case "another job changed":
					others = append(others, versioned("worker", 1, "v2", ""))
				case "first command killed":
					kill = afterWeb
				}
				first, _ := (&attempts{fixture: f}).start(release, kill)
				time.Sleep(time.Minute)
				f.expect(0, "job run "+f.appFile(others...), "web: unchanged")
				<-first.done
				if kill == afterWeb {
					f.expect(1, release)
				}
				f.expectTasks("web", 1, "v1")
			})
		})
	}
}

// Promoting its last canary completes a release, unless a later job is left to deploy.
func TestRepeatedAtomicAfterPromotion(t *testing.T) {
	needs.Time(t)
	db := func(size int) string { return versioned("db", size, "v0", "start_timeout: 1m") }
	migrate := "migrate, " + batchOf("exit=1s")
	for _, test := range []struct {
		name, between, flags string
		before, after        string // the last job of the file
		want                 string
	}{
		{name: "scaled", between: "job scale --wait " + web + " 1", before: db(1), after: db(1), want: "v2"},
		{name: "unchanged job scaled", between: "job scale --wait www/prod/db 1", before: db(2), after: db(2), want: "v2"},
		{name: "migration repeated", flags: " --rerun", before: db(1), after: db(1), want: "v2"},
		{name: "resize left", before: db(1), after: db(2), want: "v1"},
		{name: "smoke test left", flags: " --rerun", before: "smoke, " + batchOf("exit=1s"), after: "smoke, " + batchOf("exit=1s"), want: "v1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				deploy := func(version, last string) string {
					jobs := []string{migrate, versioned("api", 1, version, ""), versioned("web", 2, version, "canary: 1"), last}
					return "job run --atomic " + f.appFile(jobs...) + test.flags
				}
				f.expect(0, deploy("v1", test.before))
				f.expect(6, deploy("v2", test.after))
				f.expect(0, "job promote --wait "+web)
				time.Sleep(time.Second)
				if test.between != "" {
					f.expect(0, test.between)
				}
				f.Hosts[0].Break(cluster.FailingPrograms)
				output, status := f.TryDewar(strings.Fields(deploy("v2", test.after))...)
				reverted := strings.Contains(output, "api: reverting to revision 1")
				if status != 1 || reverted != (test.want == "v1") {
					t.Errorf("got exit status %d, want 1 and a return to %s:\n%s", status, test.want, output)
				}
				if test.want == "v2" {
					f.expectTasks("api", 1, "v2")
				}
			})
		})
	}
}

// The scheduler never learns that the undo is complete, as if the command was killed at its end.
func TestAtomicAfterUnreportedUndo(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.smokeTested("v1", "exit=1s"))
		release := "job run --atomic " + f.smokeTested("v2", "exit=1s status=1")
		proxy := f.startProxy(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if r.URL.Path == "/v1/deployments/finish" {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			node.ServeHTTP(w, r)
		})
		f.expect(1, release+proxy, "reverted to revision 1")
		f.expect(0, release+" --dry-run", "note: another attempt", "web: rolling update")
		f.expect(1, release, "smoke is FAILED", "reverted to revision 3")
		f.expectTasks("web", 1, "v1")
	})
}

// A proxy may pass on neither the routes nor the header of deployments.
func TestAtomicBehindRestrictiveProxy(t *testing.T) {
	needs.Time(t)
	for _, status := range []int{http.StatusOK, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				proxy := f.startProxy(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
					if status != http.StatusOK && strings.HasPrefix(r.URL.Path, "/v1/deployments/") {
						http.Error(w, "<html>", status)
						return
					}
					r.Header.Del("Dewar-Deployment")
					node.ServeHTTP(w, r)
				})
				for _, flags := range []string{"", "", " --atomic"} {
					command := "job run " + f.smokeTested("v1", "exit=1s") + flags + proxy
					if output, status := f.TryDewar(strings.Fields(command)...); status != 0 || strings.Contains(output, "warning") {
						t.Fatalf("%s: got exit status %d, want 0 without a warning:\n%s", command, status, output)
					}
				}
				f.expect(1, "job run --atomic "+f.smokeTested("v2", "exit=1s status=1")+proxy)
				f.expectTasks("web", 1, "v1")
			})
		})
	}
}
