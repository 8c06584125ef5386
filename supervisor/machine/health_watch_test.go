package machine

import (
	"fmt"
	"strings"
	"testing"
)

func TestWatch(t *testing.T) {
	const web = "process web daemon stay_up max_failures=0\n"
	for _, c := range []struct {
		name      string
		script    string
		succeeded []string
		want      string
	}{
		{
			name:   "an install is awaited",
			script: "process install\nprocess worker after=install\nstarted install\nat 2s",
			want:   "ready step=install",
		},
		{
			name:   "a plain worker is not",
			script: "process install\nprocess worker after=install\nstarted install\nexit install 0\nstarted worker\nat 2s",
			want:   "ready",
		},
		{
			name:      "unless it has succeeded before",
			script:    web + "process smoke\nstarted web\nstarted smoke\nat 2s",
			succeeded: []string{"smoke"},
			want:      "ready step=smoke",
		},
		{
			name:   "a step is awaited between its retries, which are no failures",
			script: web + "process smoke max_runtime=1m max_failures=3\nstarted web\nstarted smoke\nat 2s\nexit smoke 1",
			want:   "step=smoke",
		},
		{
			name:   "a step whose failure the task survives is not awaited",
			script: web + "process warm max_runtime=1m ephemeral\nstarted web\nstarted warm\nat 2s",
			want:   "ready",
		},
		{
			name:   "neither a server with a port nor its cleanup is a step",
			script: "process web cmdline=serve_31000\nprocess cleanup after=web max_runtime=1m\nstarted web\nat 2s",
			want:   "ready",
		},
		{
			name:   "a crash counts",
			script: web + "started web\nat 2s\nexit web 1",
			want:   "failures=1",
		},
		{
			name:   "so does the exit of a server that must stay up",
			script: "process web daemon stay_up cmdline=serve_31000\nstarted web\nat 2s\nexit web 0",
			want:   "failures=1",
		},
		{
			name:   "a server with min_duration may exit",
			script: "process web daemon cmdline=serve_31000\nstarted web\nat 2s\nexit web 0",
			want:   "ready",
		},
		{
			name:   "a side job may fail",
			script: web + "process report daemon max_failures=0 min_duration=30s\nstarted web\nstarted report\nat 2s\nexit report 1",
			want:   "ready",
		},
		{
			name:   "but not without a main process",
			script: "process report daemon max_failures=0 min_duration=30s\nstarted report\nat 2s\nexit report 1",
			want:   "failures=1",
		},
		{
			name:   "an operator may stop a process",
			script: web + "started web\nat 2s\nstop web",
			want:   "ready",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSimulator()
			for line := range strings.Lines(c.script) {
				runCommand(t, s, strings.TrimSpace(line))
			}
			w := replay(t, s).State().Watch
			var words []string
			if s.now >= w.ReadyAt {
				words = append(words, "ready")
			}
			if step := w.AwaitedStep(c.succeeded); step != "" {
				words = append(words, "step="+step)
			}
			if w.Failures > 0 {
				words = append(words, fmt.Sprint("failures=", w.Failures))
			}
			if got := strings.Join(words, " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
