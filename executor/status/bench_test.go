package status

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// newLargeTask returns a task with 100 running processes, with or without checks.
func newLargeTask(checks bool) *simulator {
	t := task.DefaultTask()
	for i := range 100 {
		p := task.DefaultProcess()
		p.Name, p.Cmdline, p.Daemon = fmt.Sprintf("p%d", i), "x", true
		if checks {
			c := task.DefaultCheck()
			c.TCP = &task.TCPCheck{Port: "80"}
			p.Checks = []task.Check{c}
		}
		t.Processes = append(t.Processes, p)
	}
	s := &simulator{}
	s.command("task " + string(must(json.Marshal(t))))
	for i := range 100 {
		s.command(fmt.Sprintf("started p%d", i))
		if checks {
			s.command(fmt.Sprintf("probe p%d/liveness ok", i))
		}
	}
	return s
}

func BenchmarkStatus(b *testing.B) {
	for _, checks := range []bool{false, true} {
		b.Run(fmt.Sprintf("checks=%v", checks), func(b *testing.B) {
			s := newLargeTask(checks)
			b.ReportAllocs()
			for b.Loop() {
				Status(s.m, s.m.Health().At(s.now), &s.request)
			}
		})
	}
}
