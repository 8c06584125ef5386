package pages

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

func TestHistory(t *testing.T) {
	u := &used{cpu: -1}
	at := time.Unix(1000, 0)
	for i, cpu := range []time.Duration{time.Second, 16 * time.Second, 2 * time.Second, 5 * time.Second} { // the third is that of another group
		u.add(at.Add(time.Duration(i)*between), cgroup.Usage{CPU: cpu, Memory: 100, MemoryLimit: -1})
	}
	var got []float32
	for _, r := range u.readings {
		got = append(got, r.cpu)
	}
	if len(got) != 4 || got[0] != -1 || got[1] != 0.5 || got[2] != -1 || got[3] != 0.1 {
		t.Errorf("it used %v cores", got)
	}
	h := &history{tasks: map[task.Dir]*used{"/t": u}}
	if cpu, memory := h.of("/t")[1].texts(); cpu != "50 %" || memory != "100 B" {
		t.Errorf("%q, %q", cpu, memory)
	}
	if some := points(h.of("/t"), func(r reading) float32 { return r.cpu }); len(some) != 2 {
		t.Errorf("%d points", len(some))
	}
	row := (&Site{used: history{tasks: h.tasks}}).row(&known{dir: "/t"}, at, "")
	if cpu := row[slices.Index(listHead, "CPU")]; cpu.Text != "10 %" || cpu.Spark != "0,0 48,12" {
		t.Errorf("the list has %+v", cpu)
	}
	if u.forget(at.Add(2 * between)); len(h.of("/t")) != 2 || len(h.of("/other")) != 0 {
		t.Errorf("%d readings are left", len(h.of("/t")))
	}
}

// TestCharts: a task that the kernel has ended ran out of memory after its last reading.
func TestCharts(t *testing.T) {
	readings := []reading{{at: 5000, cpu: 1, memory: 90, limit: 100}, {at: 5030, cpu: 0.5, memory: 80, limit: 100}}
	all := charts(readings, time.Unix(5050, 0), 2, []web.Mark{{At: time.Unix(5040, 0)}})
	if len(all) != 5 || all[0].Now != "50 % of 200 %, peak 100 %" || all[1].Limit == 0 || len(all[1].Marks) != 1 {
		t.Fatalf("%+v", all)
	}
	if memory := all[1]; memory.Line != "0,9 180,15" || memory.Marks[0].X != 240 || memory.From.Unix() != 5000 {
		t.Errorf("the first minute does not fill the chart: %+v", memory)
	}
}
