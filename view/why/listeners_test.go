package why

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

func TestOpenPortsFromEvidence(t *testing.T) {
	const file = "processes: [{name: web, cmdline: x, checks: [{name: live, initial_interval: 20s, tcp: {port: 80}}]}]"
	const refused = "connection refused"
	const otherPort = "tcp    LISTEN       0.0.0.0:81    0.0.0.0:0   0 0  100:fd3\n"
	const client = "tcp    ESTABLISHED  10.0.0.1:999  10.0.0.2:80 0 0  100:fd4\n"
	for name, c := range map[string]struct {
		probe, sockets     string
		wasHealthy, denied bool
		want               string
	}{
		"wrong port":    {probe: refused, sockets: otherPort + client, want: "web listened on 0.0.0.0:81, but the check connects to port 80"},
		"wrong address": {probe: refused, sockets: "tcp6   LISTEN       [fd00::1]:80  [::]:0 0 0  100:fd3\n", want: "web listened on [fd00::1]:80"},
		"slow start":    {probe: refused, sockets: client, want: "web had not opened any port; if it starts slowly, raise the check's initial_interval (20s)"},
		"closed port":   {probe: refused, wasHealthy: true, want: "web was no longer listening on any port"},
		"hang":          {probe: "timed out", sockets: otherPort},
		"no access":     {probe: refused, sockets: otherPort, denied: true},
	} {
		unhealthy := machine.Probed{
			CheckID: machine.CheckID{Process: "web", Check: "live"},
			State:   judge.State{Verdict: judge.Unhealthy},
			Results: []machine.ProbeResult{{Outcome: judge.Fail, Reason: c.probe}},
		}
		v := finishedTask(t, file, machine.Failed, run("web", machine.Ended{State: machine.RunKilled, Signal: 15}, unhealthy))
		if c.wasHealthy {
			v.State.Processes[0].History[0].Healthy = machine.Instant{Wall: 1}
		}
		evidence := filepath.Join(string(v.Dir), task.RunID{Process: "web"}.EvidenceDir("health"))
		must(t, os.MkdirAll(evidence, 0o700), os.WriteFile(evidence+"/sockets.txt", []byte(c.sockets), 0o600))
		got := ""
		for _, d := range ExplainWithAccess(v, AllProcesses, false, func(fs.FileInfo) bool { return !c.denied }).Report().Details {
			if d.Label == "port" {
				got += d.Text
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
