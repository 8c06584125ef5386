package machine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// AskedPause says who paused the task, and when.
type AskedPause struct {
	PauseAsked
	At Instant `json:"at"`
}

// Paused says that all processes of the task have to be frozen.
func (m *Machine) Paused() bool { return m.Pause != nil }

// Limits returns the limits that apply now to a process, or for "" to the task: those of
// the file, with the changes by users, and with our defaults.
func (m *Machine) Limits(process string) task.Resources {
	if process == "" {
		return m.task.Limits().With(m.Resized[""])
	}
	return m.Asked(process)
}

// Asked returns those of the limits that the file or a user has set, without our defaults.
func (m *Machine) Asked(process string) task.Resources {
	var base task.Resources
	if p, _ := m.find(task.RunID{Process: process}); p != nil {
		base = p.def.Limits()
	} else if process == "" && m.task.Resources != nil {
		base = *m.task.Resources
	}
	return base.With(m.Resized[process])
}

// now returns the task with the limits that users have changed since.
func (m *Machine) now() task.Task {
	t := m.task
	whole := m.Asked("")
	t.Resources, t.Processes = &whole, slices.Clone(t.Processes)
	for i := range t.Processes {
		if p := &t.Processes[i]; p.Resources != nil || m.Resized[p.Name] != (task.Resources{}) {
			own := m.Asked(p.Name)
			p.Resources = &own
		}
	}
	return t
}

// limitsError turns problems with limits into an error that names the process or the task.
func (m *Machine) limitsError(problems task.Problems) error {
	said := make([]string, 0, len(problems))
	for _, p := range problems {
		whose := "the task"
		if len(p.Path) > 1 && p.Path[0] == "processes" {
			if i, ok := p.Path[1].(int); ok {
				whose = "process " + task.Quote(m.task.Processes[i].Name)
			}
		}
		said = append(said, whose+": "+p.Sentence)
	}
	return errors.New(strings.Join(said, "; "))
}

// Knows says that exactly these processes are recorded as unkillable.
func (m *Machine) Knows(undead []Undead) bool { return slices.Equal(undead, m.Undead) }

// legalSandbox checks the records about the sandbox.
func (m *Machine) legalSandbox(r Record) error {
	switch r := r.(type) {
	case ResizeAsked:
		if p, _ := m.find(task.RunID{Process: r.Process}); r.Process != "" && p == nil {
			return m.noProcess(r.Process)
		}
	case PauseAsked:
		if m.Phase() != Active {
			return m.notActive()
		}
		if m.Pause != nil {
			return errors.New("the task is paused already, by " + m.Pause.By)
		}
	case UnpauseAsked:
		if m.Pause == nil {
			return errors.New("the task is not paused")
		}
	}
	return nil
}

// askSandbox answers a user's request about limits and pauses. It refuses to pause the task
// while a process is being stopped: a frozen process could not react to its stop signal and
// would be killed.
func (m *Machine) askSandbox(r Record) (Decision, error) {
	if m.Phase() == "" || m.terminal() {
		return Decision{}, m.notActive()
	}
	if err := m.legalSandbox(r); err != nil {
		return Decision{}, err
	}
	if resize, ok := r.(ResizeAsked); ok {
		return m.askResize(resize)
	}
	if _, pause := r.(PauseAsked); pause {
		if m.Kill != nil {
			return Decision{}, errors.New("the task is being killed")
		}
		for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
			if p := &m.procs[i]; p.beingStopped() {
				return Decision{}, fmt.Errorf("process %s is just being stopped; pause the task when it has", task.Quote(p.def.Name))
			}
		}
	}
	return Decision{Record: r}, nil
}

// askResize refuses limits that contradict the other limits that apply now.
func (m *Machine) askResize(r ResizeAsked) (Decision, error) {
	if r.Process != "" && r.Limits.Disk != 0 {
		return Decision{}, errors.New("disk is a limit of the task's, not of a process")
	}
	if problems := m.now().CheckLimits(r.Process, r.Limits); len(problems) > 0 {
		return Decision{}, m.limitsError(problems)
	}
	if r.Limits.CPUHard == task.HardAsCPU {
		r.Limits.CPUHard = m.Asked(r.Process).With(r.Limits).CPU
	}
	return Decision{Record: r}, nil
}

func (p *process) beingStopped() bool {
	run := p.live()
	return run != nil && !run.stoppable() || p.waitsForOrphans()
}

// foldSandbox applies a record about the sandbox.
func (m *Machine) foldSandbox(r Record) {
	switch r := r.(type) {
	case ResizeAsked:
		m.resize(r)
	case PauseAsked:
		m.Pause = &AskedPause{r, m.at}
		m.reindexAll()
	case UnpauseAsked:
		m.unpause()
	case OverDisk:
		m.Disk = &r
	case Denied:
		m.Denied = r.Reason
	case Unkillable:
		m.Undead = r.Processes
	}
}

// resize replaces the map, because clones may share the old one.
func (m *Machine) resize(r ResizeAsked) {
	resized := maps.Clone(m.Resized)
	if resized == nil {
		resized = make(map[string]task.Resources)
	}
	resized[r.Process] = resized[r.Process].With(r.Limits)
	m.Resized = resized
}

func (m *Machine) unpause() {
	if m.Pause != nil {
		m.Pause, m.Awake = nil, m.at.Boot
		m.reindexAll()
	}
}

// readyBy returns the boot time by which a run must have become ready or healthy, or have
// asked for more time.
func (p *process) readyBy(run *Run) int64 {
	return max(run.reaches(p.def.ReadyTimeout), run.Extended)
}

// reaches returns the boot time at which the run has lasted d, not counting the time for which
// it stood still.
func (r *Run) reaches(d task.Duration) int64 {
	return later(later(r.Started.Boot, d), task.Duration(r.Stood))
}

// overDisk returns why the task fails because of its disk usage; "" if it does not.
func (m *Machine) overDisk() string {
	if m.Disk == nil || m.task.DiskAction == task.DiskWarn {
		return ""
	}
	return m.Disk.describe()
}

func (r *OverDisk) describe() string {
	return fmt.Sprintf("sandbox and logs hold %s, and the task's disk is %s", task.Size(r.Used), task.Size(r.Allowed))
}

// oomOfTask returns why the task fails because of an OOM kill, if it has oom: task; "" if
// it does not.
func (m *Machine) oomOfTask() string {
	if m.task.OOM != task.OOMTask || m.Starved == nil {
		return ""
	}
	p, run := m.find(*m.Starved)
	if run == nil {
		return "a process ran out of memory; oom of the task is task"
	}
	return fmt.Sprintf("process %s: run %d %s; oom of the task is task", named(p.def.Name), run.Run, run.How())
}

// describe describes an OOM kill that ended the run: "out of memory: the limit of the process,
// 64MB, was hit".
func (o *OOM) describe() string {
	var b strings.Builder
	if o.Kills == 0 {
		return "it was killed with another process of the task that ran out of memory"
	}
	b.WriteString("out of memory: " + o.hit())
	if o.Kills > 1 {
		fmt.Fprintf(&b, ", %d processes were killed", o.Kills)
	}
	return b.String()
}

// hit says which limit was hit: "the limit of the process, 64MB, was hit (it held at most
// 64MB)".
func (o *OOM) hit() string {
	var s string
	switch {
	case o.Limit == LevelMachine:
		s = "the machine's, or a limit above the task's, was hit"
	case o.Bytes > 0:
		s = fmt.Sprintf("the limit of the %s, %s, was hit", o.Limit, task.Size(o.Bytes))
	default:
		s = fmt.Sprintf("the limit of the %s was hit", o.Limit)
	}
	if o.Peak > 0 {
		s += fmt.Sprintf(" (it held at most %s)", task.Size(o.Peak))
	}
	return s
}

// describe describes OOM kills that the run survived: "2 of its processes were killed for want
// of memory, the last 3.1s ago: the limit of the process, 64MB, was hit".
func (t *SurvivedOOM) describe(when string) string {
	if t.Kills == 1 {
		return fmt.Sprintf("1 of its processes was killed for lack of memory, %s: %s", when, t.hit())
	}
	return fmt.Sprintf("%d of its processes were killed for lack of memory, the last %s: %s", t.Kills, when, t.hit())
}

// undead describes the processes that were killed and do not die.
func (m *Machine) undead() []string {
	var said []string
	for _, u := range m.Undead {
		s := fmt.Sprintf("process %d (%s) was killed but does not exit", u.Pid, u.Command)
		if u.Channel != "" {
			s += ": it waits in the kernel, in " + u.Channel
		}
		said = append(said, s)
	}
	return said
}
