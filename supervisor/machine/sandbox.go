package machine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// The loop enforces limits and freezes processes with cgroups, whose state does not survive a
// reboot. The journal therefore holds the limits that users have changed and whether the task is
// paused, and the loop makes the kernel match Limits and Paused. In the other direction, the loop
// reports exceeded limits as records, and planResult decides whether they fail the task.

// PauseRequest records who paused the task, and when.
type PauseRequest struct {
	PauseRequested
	At Instant `json:"at"`
}

// Paused reports whether all processes of the task must be frozen.
func (m *Machine) Paused() bool { return m.Pause != nil }

// Limits returns the limits that apply now to a process, or for "" to the task: those of
// the file, with the changes by users, and with the defaults.
func (m *Machine) Limits(process string) task.Resources {
	if process == "" {
		return m.task.Limits().With(m.Resized[""])
	}
	return m.RequestedLimits(process)
}

// RequestedLimits returns the limits that the file or a user has set, without the defaults.
func (m *Machine) RequestedLimits(process string) task.Resources {
	var base task.Resources
	if p, _ := m.find(task.RunID{Process: process}); p != nil {
		base = p.def.Limits()
	} else if process == "" && m.task.Resources != nil {
		base = *m.task.Resources
	}
	return base.With(m.Resized[process])
}

// resizedTask returns the task with users' changes to its limits applied.
func (m *Machine) resizedTask() task.Task {
	t := m.task
	taskLimits := m.RequestedLimits("")
	t.Resources = &taskLimits
	t.Processes = slices.Clone(t.Processes)
	for i := range t.Processes {
		if p := &t.Processes[i]; p.Resources != nil || m.Resized[p.Name] != (task.Resources{}) {
			processLimits := m.RequestedLimits(p.Name)
			p.Resources = &processLimits
		}
	}
	return t
}

// limitsError turns problems with limits into an error that names the process or the task.
func (m *Machine) limitsError(problems task.Problems) error {
	messages := make([]string, 0, len(problems))
	for _, p := range problems {
		subject := "the task"
		if len(p.Path) > 1 && p.Path[0] == "processes" {
			if i, ok := p.Path[1].(int); ok {
				subject = "process " + task.Quote(m.task.Processes[i].Name)
			}
		}
		messages = append(messages, subject+": "+p.Sentence)
	}
	return errors.New(strings.Join(messages, "; "))
}

// UnkillableEquals reports whether exactly these processes are recorded as unkillable.
func (m *Machine) UnkillableEquals(unkillable []UnkillableProcess) bool {
	return slices.Equal(unkillable, m.Unkillable)
}

// validateSandbox checks the records about the sandbox.
func (m *Machine) validateSandbox(r Record) error {
	switch r := r.(type) {
	case ResizeRequested:
		if p, _ := m.find(task.RunID{Process: r.Process}); r.Process != "" && p == nil {
			return m.unknownProcessError(r.Process)
		}
	case PauseRequested:
		if m.TaskState != Active {
			return m.notActiveError()
		}
		if m.Pause != nil {
			return errors.New("the task was already paused by " + m.Pause.By)
		}
	case UnpauseRequested:
		if m.Pause == nil {
			return errors.New("the task is not paused")
		}
	}
	return nil
}

// handleSandboxRequest handles a user's request to resize, pause or unpause. It rejects a pause
// while a process is being stopped: a frozen process could not react to its stop signal and
// would be killed.
func (m *Machine) handleSandboxRequest(r Record) (Decision, error) {
	if m.TaskState == "" || m.terminal() {
		return Decision{}, m.notActiveError()
	}
	if err := m.validateSandbox(r); err != nil {
		return Decision{}, err
	}
	if resize, ok := r.(ResizeRequested); ok {
		return m.handleResizeRequest(resize)
	}
	if _, pause := r.(PauseRequested); pause {
		if m.Kill != nil {
			return Decision{}, errors.New("the task is being killed")
		}
		for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
			if p := &m.procs[i]; p.beingStopped() {
				return Decision{}, fmt.Errorf("process %s is being stopped; pause the task after it has exited", task.Quote(p.def.Name))
			}
		}
	}
	return Decision{Record: r}, nil
}

// handleResizeRequest rejects limits that conflict with the other current limits.
func (m *Machine) handleResizeRequest(r ResizeRequested) (Decision, error) {
	if r.Process != "" && r.Limits.Disk != 0 {
		return Decision{}, errors.New("disk can be limited only for the whole task, not for a process")
	}
	if problems := m.resizedTask().CheckLimits(r.Process, r.Limits); len(problems) > 0 {
		return Decision{}, m.limitsError(problems)
	}
	if r.Limits.CPUHard == task.HardAsCPU {
		r.Limits.CPUHard = m.RequestedLimits(r.Process).With(r.Limits).CPU
	}
	return Decision{Record: r}, nil
}

// beingStopped reports whether the stop of the live run has begun, or the process waits for the
// stop of its orphans.
func (p *process) beingStopped() bool {
	if run := p.live(); run != nil && run.beingStopped() {
		return true
	}
	return p.waitsForOrphans()
}

// foldSandbox applies a record about the sandbox.
func (m *Machine) foldSandbox(r Record) {
	switch r := r.(type) {
	case ResizeRequested:
		m.resize(r)
	case PauseRequested:
		m.Pause = &PauseRequest{r, m.at}
		m.reindexAll()
	case UnpauseRequested:
		m.unpause()
	case DiskExceeded:
		m.Disk = &r
	case Denied:
		m.Denied = r.Reason
	case Unkillable:
		m.Unkillable = r.Processes
	case StorageWaiting:
		m.StorageWait = r.Reason
	case StorageDetached:
		m.Detached = r
	}
}

// resize merges a request into Resized. It replaces the map, because snapshots may share it.
func (m *Machine) resize(r ResizeRequested) {
	resized := maps.Clone(m.Resized)
	if resized == nil {
		resized = make(map[string]task.Resources)
	}
	resized[r.Process] = resized[r.Process].With(r.Limits)
	m.Resized = resized
}

func (m *Machine) unpause() {
	if m.Pause != nil {
		m.Pause = nil
		m.UnpausedAt = m.at.Boot
		m.reindexAll()
	}
}

// diskFailureReason returns why the task fails because of its disk usage; "" if it does not.
func (m *Machine) diskFailureReason() string {
	if m.Disk == nil || m.task.DiskAction == task.DiskWarn {
		return ""
	}
	return m.Disk.describe()
}

func (r *DiskExceeded) describe() string {
	return fmt.Sprintf("disk limit exceeded: the sandbox uses %s (limit %s)", task.Size(r.Used), task.Size(r.Allowed))
}

// oomFailureReason returns why the task fails because of an OOM kill, if it has oom: task; "" if
// it does not.
func (m *Machine) oomFailureReason() string {
	if m.task.OOM != task.OOMTask || m.OOMRun == nil {
		return ""
	}
	p, run := m.find(*m.OOMRun)
	if run == nil {
		return "a process ran out of memory (oom: task)"
	}
	return fmt.Sprintf("%s %s (run %d, oom: task)", health.QuoteName(p.def.Name), run.DescribeExit(), run.Run)
}

// String describes the OOM kill: "out of memory: process limit of 64MB reached".
func (o *OOM) String() string { return o.describe() }

func (o *OOM) describe() string {
	var b strings.Builder
	if o.Kills == 0 {
		return o.DescribeVictim()
	}
	b.WriteString("out of memory: " + o.describeLimit())
	if o.Kills > 1 {
		fmt.Fprintf(&b, ", %d processes were killed", o.Kills)
	}
	return b.String()
}

// DescribeVictim returns why a run with no OOM kills of its own was killed.
func (o *OOM) DescribeVictim() string {
	if o.Victim == "" {
		return "another process of the task ran out of memory"
	}
	return health.QuoteName(o.Victim) + " ran out of memory"
}

// describeLimit describes which limit was reached: "process limit of 64MB reached (peak 64MB)".
func (o *OOM) describeLimit() string {
	var s string
	switch {
	case o.Limit == LevelMachine:
		s = "host or parent cgroup limit reached"
	case o.Bytes > 0:
		s = fmt.Sprintf("%s limit of %s reached", o.Limit, task.Size(o.Bytes))
	default:
		s = fmt.Sprintf("%s limit reached", o.Limit)
	}
	if o.Peak > 0 {
		s += fmt.Sprintf(" (peak %s)", task.Size(o.Peak))
	}
	return s
}

// DescribeUnkillable describes processes that were killed but have not exited.
func DescribeUnkillable(processes []UnkillableProcess) []string {
	var notes []string
	for _, u := range processes {
		s := fmt.Sprintf("process %d (%s) was killed but has not exited", u.Pid, u.Command)
		if u.State != "" {
			s += ", state " + u.State
		}
		if u.Channel != "" {
			s += ", blocked in the kernel in " + u.Channel
		}
		notes = append(notes, s)
	}
	return notes
}
