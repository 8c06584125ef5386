package machine

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// service runs the process "web" through records, and collects the changes of its task's condition.
type service struct {
	*Machine
	t       *testing.T
	launch  *task.Launch
	now     int // seconds
	last    Condition
	changes []string
}

func newService(t *testing.T, change func(*task.Task)) *service {
	web := task.DefaultProcess()
	web.Name, web.Cmdline, web.Daemon, web.MaxFailures = "web", "serve 31000", true, 0
	l := &task.Launch{Ports: map[string]int{"http": 31000}, Task: task.Task{Processes: []task.Process{web}}}
	if change != nil {
		change(&l.Task)
	}
	s := &service{Machine: NewForLaunch(l), t: t, launch: l, now: 1, last: ConditionOK}
	s.record(Created{Format: JournalFormat})
	return s
}

func (s *service) record(r Record) {
	s.t.Helper()
	if err := s.Apply(second(s.now), r); err != nil {
		s.t.Fatal(err)
	}
	s.observe()
}

func (s *service) observe() {
	if current, _ := s.Condition(second(s.now), s.last); current != s.last {
		s.last = current
		s.changes = append(s.changes, string(current))
	}
}

// exitAfter adds a run for each length, in seconds.
func (s *service) exitAfter(status int, lengths ...int) {
	for _, length := range lengths {
		id := task.RunID{Process: "web", Run: s.procs[0].runs}
		s.record(Forking{id})
		s.record(Started{RunID: id, Pid: 100})
		s.now += length
		s.observe()
		ended := s.ExitRecord(second(s.now), Exit{RunID: id, Exit: &status, Tail: "error"})
		ended.Lingered = strings.HasSuffix(s.procs[0].def.Cmdline, "&")
		ended.Orphans = strings.Count(s.procs[0].def.Cmdline, "--daemon")
		s.record(ended)
		if ended.Orphans > 0 {
			s.record(OrphansExited{id})
		}
	}
}

func (s *service) compact(change func(*SnapshotProcess)) {
	records, err := s.Snapshot()
	if err != nil {
		s.t.Fatal(err)
	}
	change(&records[0].(Snapshot).Procs[0])
	s.Machine = NewForLaunch(s.launch)
	s.record(records[0])
}

func TestOutagesAreNotified(t *testing.T) {
	const month = 30 * 24 * 3600
	for _, c := range []struct {
		lengths []int
		want    string
	}{
		{[]int{month, 0, 0, 10, 0, 0}, "failing well failing"},
		{[]int{month, 0, 0, 9, 0, 0}, "failing"},
		{[]int{180, 200, 150, 240, 170, 290}, "failing"},
		{[]int{800, 800, 800, 900, 0}, "failing well"},
		{[]int{800, 800, 800, 900, 0, 0}, "failing well failing"},
		{[]int{month, month, month, month}, ""},
	} {
		s := newService(t, nil)
		s.exitAfter(1, c.lengths...)
		if got := strings.Join(s.changes, " "); got != c.want {
			t.Errorf("runs of %v seconds: %q, want %q", c.lengths, got, c.want)
		}
	}
}

func TestOriginOfCrashLoopIsRetained(t *testing.T) {
	s := newService(t, nil)
	loop := slices.Repeat([]int{0}, 30)
	s.exitAfter(1, 0, 15)
	s.exitAfter(1, loop...)
	s.compact(func(*SnapshotProcess) {})
	s.exitAfter(1, 0)
	p, _ := s.Process("web")
	if origin := p.FindRun(1); p.Streak.Count != 33 || p.Streak.Origin != 1 || origin == nil || origin.Tail == "" {
		t.Errorf("streak %+v with origin %+v, want 33 failures and the output of run 1", p.Streak, origin)
	}
	s.exitAfter(1, 15)
	s.exitAfter(1, loop...)
	if p, _ = s.Process("web"); p.FindRun(1) != nil || p.FindRun(33) == nil {
		t.Error("the origin of the second outage has not replaced that of the first")
	}
	s.compact(func(p *SnapshotProcess) { p.Streak = Streak{} })
	if p, _ = s.Process("web"); p.Streak.Count != maxKeptRuns {
		t.Errorf("%d failures after an older version's snapshot, want %d", p.Streak.Count, maxKeptRuns)
	}
}

func TestPrematureExits(t *testing.T) {
	periodic := func(t *task.Task) { t.Processes[0].Cmdline = "sync" }
	background := func(t *task.Task) { t.Processes[0].Cmdline += " &" }
	daemon := func(t *task.Task) { t.Processes[0].Cmdline += " --daemon" }
	checked := func(t *task.Task) {
		periodic(t)
		t.Processes[0].Checks = []task.Check{task.DefaultCheck()}
	}
	client := func(t *task.Task) { t.Processes = append(t.Processes, task.Process{Name: "db", Cmdline: "db 31000"}) }
	for _, c := range []struct {
		name    string
		change  func(*task.Task)
		lengths []int
		want    bool
	}{
		{"periodic client of a port", nil, []int{0, 0, 0}, false},
		{"daemon", daemon, []int{0, 0, 0}, true},
		{"server &, for which the shim waits a second", background, []int{1, 1, 1}, true},
		{"was ready, and left a child", background, []int{2, 2, 2}, false},
		{"was ready briefly", nil, []int{1, 1, 1}, false},
		{"only twice", nil, []int{0, 0}, false},
		{"was ready", nil, []int{2, 2, 2}, false},
		{"check never passed", checked, []int{2, 2, 2}, true},
		{"long runs", checked, []int{30, 30, 30}, false},
		{"no port or check", periodic, []int{0, 0, 0}, false},
		{"shared port", client, []int{0, 0, 0}, false},
	} {
		s := newService(t, c.change)
		s.exitAfter(0, c.lengths...)
		p, _ := s.Process("web")
		if f := p.Failing(second(s.now).Wall); (f != nil) != c.want || (s.last == ConditionFailing) != c.want {
			t.Errorf("%s: Failing = %+v, condition %s", c.name, f, s.last)
		}
		if p.Failed != 0 || s.Health().InCrashLoop("web", second(s.now).Boot) {
			t.Errorf("%s: the exits count toward max_failures or the health summary", c.name)
		}
	}
}
