package web

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/web"
)

func TestHistory(t *testing.T) {
	s := &series{cpu: -1}
	at := time.Unix(1000, 0)
	for i, cpu := range []time.Duration{time.Second, 16 * time.Second, 2 * time.Second, 5 * time.Second} { // the third is from a new cgroup
		s.add(at.Add(time.Duration(i)*sampleInterval), cgroup.Usage{CPU: cpu, Memory: 100, MemoryLimit: -1})
	}
	var got []float32
	for _, r := range s.readings {
		got = append(got, r.cpu)
	}
	if want := []float32{-1, 0.5, -1, 0.1}; !slices.Equal(got, want) {
		t.Errorf("CPU readings = %v, want %v", got, want)
	}
	h := &history{tasks: map[task.Dir]*series{"/t": s}}
	if cpu, memory := h.readings("/t")[1].format(); cpu != "50%" || memory != "100 B" {
		t.Errorf("got %q, %q; want 50%% and 100 B", cpu, memory)
	}
	if pts := points(h.readings("/t"), func(r reading) float32 { return r.cpu }); len(pts) != 2 {
		t.Errorf("%d points", len(pts))
	}
	row := (&Site{history: history{tasks: h.tasks}}).taskRow(&cachedTask{dir: "/t"}, at, "")
	if cpu := row[slices.Index(listHeader, "CPU")]; cpu.Text != "10%" || cpu.Spark != "0,7 48,13" {
		t.Errorf("CPU cell = %+v", cpu)
	}
	if s.dropBefore(at.Add(2 * sampleInterval)); len(h.readings("/t")) != 2 || len(h.readings("/other")) != 0 {
		t.Errorf("got %d readings, want 2", len(h.readings("/t")))
	}
}

// An OOM kill that ends a task happens after its last reading, and must still be marked.
func TestCharts(t *testing.T) {
	readings := []reading{{at: 5000, cpu: 1, memory: 90, limit: 100}, {at: 5030, cpu: 0.5, memory: 80, limit: 100}}
	all := charts(readings, time.Unix(5050, 0), 2, []web.Mark{{At: time.Unix(5040, 0)}})
	if len(all) != 5 || all[0].Now != "50% of 200%, peak 100%" || all[1].Limit == 0 || len(all[1].Marks) != 1 {
		t.Fatalf("got %+v, want 5 charts with limits and marks", all)
	}
	if memory := all[1]; memory.Line != "0,9 180,15" || memory.Marks[0].X != 240 || memory.From.Unix() != 5000 {
		t.Errorf("the first minute does not fill the chart: %+v", memory)
	}
}

func TestChartsOfCacheAndOpenFiles(t *testing.T) {
	s := &series{cpu: -1}
	for i, d := range []detail{{}, {unreclaimable: 30, files: 200, filesLimit: 256}, {unreclaimable: 20, files: 9, filesLimit: 256}} {
		s.detail = d
		s.add(time.Unix(int64(30*i), 0), cgroup.Usage{Memory: 90, MemoryLimit: 100})
	}
	all := charts(s.readings, time.Unix(60, 0), 0, nil)
	if len(all) != 7 || all[2].Now != "20 B of 100 B, peak 30 B" || all[3].Now != "9 of 256, peak 200" {
		t.Errorf("got %+v", all)
	}
}
