package minimesos_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/test/support/wait"
)

// playNote performs what a recorded note describes. Notes on cgroups are tested in package
// agent, on hosts that have cgroups.
func (p *player) playNote(l *line) {
	c := p.clients[l.Who]
	switch note, _, _ := strings.Cut(l.Note, ","); {
	case strings.HasPrefix(note, "stream error: ConnectionRefused"):
		if _, _, err := c.send(map[string]any{"type": "SUBSCRIBE"}, nil); !errors.Is(err, syscall.ECONNREFUSED) {
			p.reportDifference("%.3f %s: SUBSCRIBE was not rejected: %v", l.T, l.Who, err)
		}
	case strings.HasPrefix(note, "SIGKILL to the executor"), strings.HasPrefix(note, "the executor is dead"):
		p.clients[p.last].close()
	case strings.HasPrefix(note, "stream error: AttributeError"), strings.HasPrefix(note, "dropping the stream"), strings.HasPrefix(note, "sent STARTING"):
		c.close()
	case strings.HasSuffix(note, " answered 200 "):
		p.operate(strings.Fields(note)[0])
	case strings.HasPrefix(note, volumesNote):
		p.expectVolumes(l)
	case strings.Contains(note, ": link=True to "):
		p.useVolume(l)
	case note == "stream ended" && !l.isExecutor():
		if !c.waitClosed() {
			p.reportDifference("%.3f %s: the stream was not closed", l.T, l.Who)
		}
	}
}

// operate makes a call of the operator API. Only its type was recorded.
func (p *player) operate(kind string) {
	p.t.Helper()
	agent := map[string]any{"value": p.ids.withSuffix("-S0")}
	call := map[string]any{"type": kind}
	switch kind {
	case "DRAIN_AGENT":
		call["drain_agent"] = map[string]any{"agent_id": agent, "max_grace_period": map[string]any{"seconds": 0}}
	case "MARK_AGENT_GONE":
		call["mark_agent_gone"] = map[string]any{"agent_id": agent}
	case "UPDATE_MAINTENANCE_SCHEDULE":
		call["update_maintenance_schedule"] = map[string]any{"schedule": map[string]any{"windows": []any{map[string]any{
			"machine_ids":    []any{map[string]any{"hostname": "localhost", "ip": "127.0.0.1"}},
			"unavailability": map[string]any{"start": map[string]any{"nanoseconds": time.Now().Add(time.Hour).UnixNano()}},
		}}}}
	}
	c := newClient(p.t, "http://"+p.cluster.Master()+"/api/v1")
	resp, text, err := c.send(call, nil)
	if err != nil || resp.StatusCode != http.StatusOK {
		p.t.Fatalf("%s: got %v, %s; want status 200", kind, err, text)
	}
}

const volumesNote = "below the agent's volumes directory: "

// expectVolumes waits until the agent's volumes directory has the recorded contents.
func (p *player) expectVolumes(l *line) {
	volumes := os.DirFS(filepath.Join(p.cluster.WorkDir(0), "volumes"))
	wait.Until(p.t, l.Note, func() bool {
		var paths []string
		err := fs.WalkDir(volumes, "roles", func(path string, _ fs.DirEntry, err error) error {
			paths = append(paths, "'"+path+"'")
			return err
		})
		return err == nil && l.Note == volumesNote+"["+strings.Join(paths, ", ")+"]"
	})
}

// useVolume checks the link to a volume in the newest container, and writes the file that the
// recorded executor wrote.
func (p *player) useVolume(l *line) {
	name, rest, _ := strings.Cut(l.Note, ": link=True to /var/lib/mesos/agent")
	want, _, _ := strings.Cut(p.cluster.WorkDir(0)+rest, ", mode")
	link := filepath.Join(p.newest.Env["MESOS_SANDBOX"], name)
	if got, err := os.Readlink(link); got != want {
		p.t.Fatalf("%.3f %s: got a link to %q, %v; want %q", l.T, l.Who, got, err, want)
	}
	p.must(os.WriteFile(filepath.Join(link, "file"), nil, 0o644))
}
