package why

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/dewarhq/dewar/healthcheck/judge"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/jobs"
)

// These lines are from Caddy 2.6.2, whose backend is down.
const (
	caddyError    = `{"level":"error","ts":1798993437.823386,"logger":"http.log.error","msg":"dialing backend: dial tcp 127.0.0.1:29362: connect: connection refused","request":{"remote_ip":"127.0.0.1","remote_port":"43294","proto":"HTTP/1.1","method":"GET","host":"localhost:20815","uri":"/","headers":{"Accept":["*/*"],"Connection":["close"],"User-Agent":["dewar"]}},"duration":0.000701965,"status":502,"err_id":"q5mr1jvy4","err_trace":"reverseproxy.statusError (reverseproxy.go:1272)"}` + "\n"
	caddyShutdown = `{"level":"info","ts":1798993441.749649,"msg":"shutting down apps, then terminating","signal":"SIGTERM"}
{"level":"warn","ts":1798993441.7498527,"msg":"exiting; byeee!! 👋","signal":"SIGTERM"}
{"level":"info","ts":1798993441.7500372,"logger":"tls.cache.maintenance","msg":"stopped background certificate maintenance","cache":"0xc00014ccb0"}
{"level":"info","ts":1798993441.7500865,"msg":"shutdown complete","signal":"SIGTERM","exit_code":0}
`
)

// caddyTask returns a task whose check has stopped two runs, and is failing in the third.
func caddyTask(t *testing.T) *taskdir.View {
	v := unhealthyTask(t)
	must(t, os.RemoveAll(v.Dir.Logs(task.RunID{Process: "db"})))
	p := &v.State.Processes[0]
	p.Checks[0].Results = []machine.ProbeResult{{Outcome: judge.Fail, Reason: "HTTP status 502"}}
	now := taskdir.Now()
	live := p.History[0]
	live.Run = 2
	live.Forked = now
	live.Started = now
	p.History = nil
	for n, errorID := range []string{"izmbjtwh", "umdvadpy"} {
		logged := caddyError + strings.Replace(caddyError, "q5mr1jvy4", errorID, 1)
		stop := time.Unix(0, now.Wall).Add(-time.Second)
		p.History = append(p.History, machine.Run{
			Run: n, State: machine.RunFailed, Exit: new(0), Reason: storedReason, Forked: now, Started: now, Ended: now,
			Stop:      &machine.StopState{At: machine.Instant{Wall: stop.UnixNano()}, Cause: machine.CauseHealth},
			Unhealthy: &machine.UnhealthyVerdict{CheckID: machine.CheckID{Process: "web", Check: "up"}},
			Checks:    p.Checks,
			Tail:      `{"level":"error","msg":"no backend","err_id":"` + errorID + `"}`,
		})
		var times [2 * protocol.TimesRecordSize]byte
		protocol.PutTime(times[:], stop.UnixMilli()-10, 0)
		protocol.PutTime(times[protocol.TimesRecordSize:], stop.UnixMilli()+10, int64(len(logged)))
		dir := v.Dir.Logs(task.RunID{Process: "web", Run: n})
		must(t, os.MkdirAll(dir, 0o700),
			os.WriteFile(dir+"/stderr", []byte(logged+caddyShutdown), 0o600),
			os.WriteFile(dir+"/"+protocol.TimesName("stderr"), times[:], 0o600))
	}
	p.History = append(p.History, live)
	p.Failures = 2
	p.Streak = machine.Streak{Count: 2, Recovery: int64(time.Hour)}
	v.Rebooted = false
	v.Shim = os.Getpid()
	return v
}

func TestJSONLogFitsOneScreen(t *testing.T) {
	const columns, maxRows = 80, 24
	e := Explain(caddyTask(t), AllProcesses, TaskOnly)
	report := e.String()
	rows := 0
	for line := range strings.Lines(report) {
		rows += (utf8.RuneCountInString(line) + columns - 1) / columns
	}
	if rows > maxRows || strings.Contains(report, "{") || strings.Contains(report, "shut") {
		t.Errorf("got %d rows, want at most %d, without JSON or the shutdown:\n%s", rows, maxRows, report)
	}
	for _, fact := range []string{"dialing backend: dial tcp 127.0.0.1:29362: connect: connection refused", "HTTP status 502", "dewar logs shop web"} {
		if n := strings.Count(report, fact); n != 1 {
			t.Errorf("got %q %d times, want it once:\n%s", fact, n, report)
		}
	}
	if len(e.Excerpts) != 1 || len(e.Excerpts[0].Lines) != 1 || e.Excerpts[0].Lines[0].Inode == 0 {
		t.Errorf("got the excerpts %+v, want one line with its position", e.Excerpts)
	}
}

// markUndone gives a task the kill request of a deployment that has failed.
func markUndone(v *taskdir.View, undo health.Undo) {
	undo.Verdict = "did not become ready"
	undo.HadPrevious = true
	kill := machine.KillRequested{Reason: undo.Reason(), Cause: health.KillCause{Kind: health.KillForUndo, Undo: undo}}
	v.State.Kill = &machine.KillRequest{KillRequested: kill}
	v.State.Reason = kill.Reason
}

// The reason of a task that its deployment has stopped includes the failure and a line of output.
func TestUndoneTaskStatesFailureOnce(t *testing.T) {
	const line = "dialing backend: dial tcp 127.0.0.1:29362: connect: connection refused status=502"
	v := caddyTask(t)
	failure := Explain(v, AllProcesses, TaskOnly).Cause
	p := &v.State.Processes[0]
	p.History = p.History[:2]
	v.State.State = machine.Killed
	v.State.Result = machine.Killed
	for quoted, wantsStderr := range map[string]bool{line: false, "another line": true} {
		markUndone(v, health.Undo{Failure: failure, Output: `"` + quoted + `"`})
		e := Explain(v, AllProcesses, TaskOnly)
		report := e.String()
		if strings.Count(report, failure) != 1 || strings.Count(report, line) != 1 || strings.Contains(report, "stderr:") != wantsStderr {
			t.Errorf("want the failure and the error once each:\n%s", report)
		}
		if !slices.Contains(e.Report().Causes, failure) {
			t.Errorf("got the causes %q, want the failure among them", e.Report().Causes)
		}
	}
}

func TestJobWhyOmitsRepeats(t *testing.T) {
	const line = "dialing backend: dial tcp 127.0.0.1:29362: connect: connection refused"
	failure := v1.ProcessFailure{Process: "web", Exit: "exited with status 0: check web/up is unhealthy: last probe: HTTP status 502", Output: caddyError}
	e := Explain(caddyTask(t), AllProcesses, TaskOnly)
	got := jobs.Why(&v1.Why{
		Instances:   []v1.WhyInstance{{Causes: []string{failure.String()}}},
		Inspections: []v1.Inspection{{Explanation: e.String(), Repeats: e.Repeats()}},
	})
	if strings.Count(got, line) != 1 || strings.Count(got, "is unhealthy") != 1 || !strings.Contains(got, "web was stopped") {
		t.Errorf("want the check's failure, the error and the stop once each:\n%s", got)
	}
}

func TestJSONOfExplanationStaysRaw(t *testing.T) {
	e := Explain(caddyTask(t), AllProcesses, TaskOnly)
	var labels []string
	for _, d := range e.Report().Details {
		labels = append(labels, d.Label)
		if d.Label == "stderr" && !strings.Contains(d.Text, `"msg":"shutdown complete"`) {
			t.Errorf("got stderr: %s, want the last lines as they are", d.Text)
		}
	}
	want := []string{"first error", "stderr", "rule", "logs", "first", "first error", "stderr", "logs", "also", "rule"}
	if !slices.Equal(labels, want) {
		t.Errorf("got the labels %q, want %q", labels, want)
	}
	if len(e.Report().Tails) != 2 || e.Report().Tails[0].Lines[0]+"\n" != caddyError {
		t.Errorf("got the tails %+v, want both runs as they are", e.Report().Tails)
	}
}

// A release that its timeout has undone has no failed run.
func TestUndoneTaskQuotesUnhealthyProcess(t *testing.T) {
	for verdict, want := range map[judge.Verdict]string{
		judge.Unhealthy: "  stderr: private error of web  [repeated]\n  logs:   dewar logs shop web --root r\n",
		judge.Healthy:   "  logs: dewar logs shop --root r\n",
	} {
		v := unhealthyTask(t)
		v.State.State = machine.Killed
		v.State.Result = machine.Killed
		markUndone(v, health.Undo{Failure: "a timeout"})
		v.State.Processes[0].Checks[0].Judged.Verdict = verdict
		for i := range v.State.Processes {
			run := v.State.Processes[i].Last()
			run.State = machine.RunKilled
			run.Ended = taskdir.Now()
		}
		e := Explain(v, AllProcesses, TaskOnly)
		e.AppendLogsFlags(" --root r")
		if _, got, _ := strings.Cut(e.String(), "\n"); got != want {
			t.Errorf("%s: got\n%swant\n%s", verdict, got, want)
		}
		if len(e.Report().Details) != 0 || len(e.Report().Causes) != 1 {
			t.Errorf("%s: got the details %+v and the causes %q, want only the reason", verdict, e.Report().Details, e.Report().Causes)
		}
	}
}

func TestFirstFailureOmitsRepeatedBanner(t *testing.T) {
	const banner = "Traefik version 3.7.1\nStats collection is disabled.\n"
	v := caddyTask(t)
	for n, entryPoint := range []string{"metrics", "web"} {
		run := &v.State.Processes[0].History[n]
		run.Stop = nil
		run.Unhealthy = nil
		run.Tail = banner + "error while building entryPoint " + entryPoint
		must(t, os.RemoveAll(v.Dir.Logs(task.RunID{Process: "web", Run: n})))
	}
	e := Explain(v, AllProcesses, TaskOnly)
	report := e.String()
	for _, line := range []string{"Traefik version", "Stats collection", "entryPoint metrics", "entryPoint web"} {
		if n := strings.Count(report, line); n != 1 {
			t.Errorf("got %q %d times, want it once:\n%s", line, n, report)
		}
	}
	if raw := e.format(e.Report().Details); strings.Count(raw, "Traefik version") != 2 {
		t.Errorf("want the banner of both runs in the details:\n%s", raw)
	}
}
