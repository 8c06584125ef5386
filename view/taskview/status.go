package taskview

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// Status is one task as `dewar status --json` prints it. Its field names are stable;
// unknown values are absent.
type Status struct {
	ID         string                 `json:"id"`
	Name       string                 `json:"name,omitempty"`
	Directory  string                 `json:"directory"`
	Container  *taskdir.Container     `json:"container,omitempty"` // if a Mesos agent runs the task
	State      machine.TaskState      `json:"state,omitempty"`
	Reason     string                 `json:"reason,omitempty"`
	Cause      string                 `json:"cause,omitempty"` // Reason without the rule that applied; see Cause
	Since      time.Time              `json:"since,omitzero"`  // when State was reached
	Launched   time.Time              `json:"launched,omitzero"`
	Owner      string                 `json:"owner,omitempty"`
	User       string                 `json:"user,omitempty"`
	File       string                 `json:"file,omitempty"`
	Ports      map[string]int         `json:"ports,omitempty"`
	Job        string                 `json:"job,omitempty"`      // job key, if a scheduler launched the task
	Instance   *int                   `json:"instance,omitempty"` // instance number within Job
	KnownAs    string                 `json:"known_as,omitempty"` // the scheduler's task ID, if it is not a valid Dewar task ID
	Shim       int                    `json:"shim,omitempty"`     // pid
	Supervisor int                    `json:"brain,omitempty"`    // pid
	Version    string                 `json:"version,omitempty"`  // of the supervisor that ran last
	Quarantine string                 `json:"quarantine,omitempty"`
	Trouble    []string               `json:"trouble"` // problems in Dewar itself, with suggested commands
	Counts     machine.Counts         `json:"counts"`
	Processes  []machine.ProcessState `json:"processes,omitempty"`

	UndoCause health.Undo `json:"undo_cause,omitzero"` // why its deployment has stopped it, if it has

	Summary  health.Summary   `json:"summary,omitzero"`  // the same as a scheduler receives
	Health   string           `json:"health,omitempty"`  // Summary in one word; see docs/guides/health-checks.md
	Restarts int              `json:"restarts"`          // see machine.ProcessState.Restarts
	Failing  []FailingProcess `json:"failing,omitempty"` // currently failing processes

	Checks  []machine.CheckState `json:"checks,omitempty"`  // task-level checks; see also Processes
	Snoozes []machine.Snooze     `json:"snoozes,omitempty"` // active snoozes

	Permission *machine.Permission `json:"permission,omitempty"` // the request under a restart budget

	Paused     *machine.PauseRequest       `json:"paused,omitempty"`
	Cgroups    *sandbox.Cgroups            `json:"groups,omitempty"`    // location of the task's cgroups, or why it has none
	Resized    map[string]task.Resources   `json:"resized,omitempty"`   // limits changed at run time, by process; "" is the task
	Unkillable []machine.UnkillableProcess `json:"undead,omitempty"`    // processes that were killed but are still alive
	Survivors  []int                       `json:"survivors,omitempty"` // PIDs of a Mesos task that has no shim or supervisor
	Disk       *sandbox.DiskUsage          `json:"disk,omitempty"`      // last measured size of the sandbox

	// OutdatedSecrets is the result of View.OutdatedSecrets. NewStatus leaves it empty, so that only
	// the callers that show it read secrets.
	OutdatedSecrets map[string][]string `json:"outdated_secrets,omitempty"`

	AwaitedSteps []string `json:"awaited_steps,omitempty"` // see AwaitedSteps

	Redirects []Redirect `json:"-"` // in JSON, the results of the checks have the statuses

	// NewStatus leaves these three to commands.
	PendingUndo  *taskdir.PendingUndo `json:"pending_undo,omitempty"`
	StartRetry   *taskdir.StartRetry  `json:"start_retry,omitempty"`
	CommandFlags string               `json:"-"` // for the command that goes back, such as " --root DIR"

	Announced *string `json:"announced,omitempty"` // the task's ZooKeeper node; empty if it should be announced but is not

	// HostPIDs holds the PIDs of the live runs by process, if those in Processes belong to another
	// namespace. A process that has just exited has 0.
	HostPIDs map[string]int `json:"-"`
}

// HasUndoCause reports whether the task's deployment has stopped it.
func (s Status) HasUndoCause() bool { return s.UndoCause != health.Undo{} }

// NewStatus returns the status of a task.
func NewStatus(v *taskdir.View, now time.Time) Status {
	s := Status{
		ID: v.ID, Directory: string(v.Dir), Container: v.Container, State: v.State.State, Reason: v.State.Reason,
		Shim: v.Shim, Supervisor: v.Supervisor, Trouble: SupervisionProblems(v, now), Counts: v.State.Counts, Processes: redactTails(v.State.Processes),
		Checks: v.State.Checks, Snoozes: v.State.Snoozes, Permission: v.State.Permission,
		Paused: v.State.Pause, Cgroups: v.Cgroups, Resized: v.State.Resized, Unkillable: v.State.Unkillable, Disk: v.Disk,
		Announced: v.Announced, Failing: failingProcesses(v.State.Processes, now),
	}
	s.Cause = Cause(v)
	s.UndoCause, _ = v.State.UndoCause()
	s.AwaitedSteps = AwaitedSteps(v)
	s.Redirects = Redirects(v)
	s.Summary = v.Summary()
	s.Health = s.healthWord(v)
	for _, p := range s.Processes {
		s.Restarts += p.Restarts()
	}
	s.HostPIDs = hostPIDs(v)
	if v.Orphan != nil {
		s.Survivors = v.Orphan.Pids
	}
	if b := v.State.Supervisor; b != nil {
		s.Version = b.Version
	}
	if v.State.Since.Wall != 0 {
		s.Since = time.Unix(0, v.State.Since.Wall)
	}
	if v.Quarantine != nil && !errors.Is(v.Quarantine, fs.ErrPermission) && !errors.Is(v.Quarantine, taskdir.ErrNotTask) {
		s.Quarantine = v.Quarantine.Error()
	}
	if l := v.Launch; l != nil {
		s.Name = l.Task.Name
		s.Owner = l.Owner
		s.User = l.User
		s.File = l.SourceFile
		s.Ports = l.Ports
		s.Launched, s.KnownAs = time.Unix(0, l.Launched), l.KnownAs
		if l.Job != (task.JobKey{}) {
			s.Job, s.Instance = l.Job.String(), &l.Instance
		}
	}
	return s
}

// redactTails returns the processes with the stored output of their runs redacted. It copies them only if
// necessary, because a list reads thousands of tasks.
func redactTails(processes []machine.ProcessState) []machine.ProcessState {
	needsRedaction := func(r machine.Run) bool {
		return logscan.Redact(r.Tail) != r.Tail || logscan.Redact(r.StdoutTail) != r.StdoutTail
	}
	isAffected := func(p machine.ProcessState) bool { return slices.ContainsFunc(p.History, needsRedaction) }
	if !slices.ContainsFunc(processes, isAffected) {
		return processes
	}
	processes = slices.Clone(processes)
	for i := range processes {
		history := slices.Clone(processes[i].History)
		for j := range history {
			history[j].Tail = logscan.Redact(history[j].Tail)
			history[j].StdoutTail = logscan.Redact(history[j].StdoutTail)
		}
		processes[i].History = history
	}
	return processes
}

// Problems describes problems caused by Dewar or the kernel rather than by the task.
func (s Status) Problems() []string {
	problems := slices.Concat(s.Trouble, machine.DescribeUnkillable(s.Unkillable))
	if s.StartRetry != nil {
		problems = append(problems, DescribeStartRetry(s.StartRetry, s.ID, s.CommandFlags))
	}
	return problems
}

func (s Status) state() string {
	switch {
	case s.State != "":
		return string(s.State)
	case s.Name == "" || s.Quarantine != "":
		return "unknown"
	}
	return "not started"
}

// Text returns the detailed status of a task.
func (s Status) Text(now machine.Instant) string { return s.text(now, false) }

func (s Status) text(now machine.Instant, thermos bool) string {
	wall := time.Unix(0, now.Wall)
	var b strings.Builder
	fmt.Fprintf(&b, "task %s  %s", s.ID, s.state())
	if !s.Since.IsZero() {
		fmt.Fprintf(&b, ", for %s", format.Duration(wall.Sub(s.Since)))
		if s.State.IsTerminal() {
			fmt.Fprintf(&b, " (since %s)", s.Since.Format(time.DateTime))
		}
	}
	b.WriteString("\n")
	if s.Cause != "" {
		fmt.Fprintf(&b, "  %s\n", text.Printable(s.Cause))
	}
	for _, f := range s.Failing {
		if s.State == machine.Active {
			fmt.Fprintf(&b, "  %s\n", text.Printable(f.String()+s.lastOutput(f.Process)))
		}
	}
	if len(s.AwaitedSteps) > 0 {
		fmt.Fprintf(&b, "  %s\n", text.Printable(DescribeAwaitedSteps(s.AwaitedSteps)))
	}
	if s.PendingUndo != nil {
		fmt.Fprintf(&b, "  undo pending: %s\n", text.Printable(DescribePendingUndo(s.PendingUndo, wall, s.CommandFlags)))
	}
	for _, note := range s.SurvivedOOMs(wall) {
		fmt.Fprintf(&b, "  %s\n", text.Printable(note))
	}
	for _, r := range s.Redirects {
		fmt.Fprintf(&b, "  %s\n", text.Printable(r.String()))
	}
	if s.Permission != nil && s.State == machine.Active {
		fmt.Fprintf(&b, "  %s\n", text.Printable(s.Permission.Describe(now.Boot)))
	}
	for _, note := range DescribeOutdatedSecrets(s.ID, s.OutdatedSecrets) {
		fmt.Fprintf(&b, "  %s\n", text.Printable(note))
	}
	for _, t := range s.Problems() {
		fmt.Fprintf(&b, "! %s\n", text.Printable(t))
	}
	rows, runs := s.Origin(now), text.Count(s.Counts.Runs, "run")
	if thermos {
		rows, runs = s.thermosOrigin(now), fmt.Sprintf("%d runs so far", s.Counts.Runs)
	}
	if n := s.Counts.Processes; n > 0 {
		waiting := "waiting"
		if s.State.IsTerminal() {
			waiting = "not finished"
		}
		rows = append(rows, []string{"processes", fmt.Sprintf("%d: %s; %s", n, formatCounts(s.Counts, waiting), runs)})
	}
	b.WriteString(rows.String())
	if len(s.Processes) > 0 {
		b.WriteString("\n" + s.ProcessTable(now).String())
	}
	if checks := s.CheckTable(now); len(checks) > 0 {
		b.WriteString("\n" + checks.String())
	}
	return b.String()
}

// unannouncedReason explains why a task that should be announced in ZooKeeper is not.
const unannouncedReason = "the task is not ready, or registration failed (see brain.log)"

// Origin returns name-value rows that describe where the task came from, its shim and
// supervisor, and its environment.
func (s Status) Origin(now machine.Instant) format.Table {
	rows := format.Table{{"directory", s.Directory}}
	if c := s.Container; c != nil {
		rows = append(rows, []string{"Mesos", text.Printable(fmt.Sprintf("executor %s of framework %s, container %s", c.Executor, c.Framework, c.ID))})
	}
	if !s.Launched.IsZero() {
		launched := fmt.Sprintf("%s by %s", s.Launched.Format(time.DateTime), s.Owner)
		if s.File != "" {
			launched += " from " + s.File
		}
		if s.User != s.Owner {
			launched += ", as user " + s.User
		}
		rows = append(rows, []string{"launched", launched})
	}
	if s.Job != "" {
		rows = append(rows, []string{"job", fmt.Sprintf("%s, instance %d", s.Job, *s.Instance)})
	}
	if s.KnownAs != "" {
		rows = append(rows, []string{"Mesos task", task.Quote(s.KnownAs)})
	}
	if len(s.Ports) > 0 {
		var ports []string
		for _, name := range slices.Sorted(maps.Keys(s.Ports)) {
			ports = append(ports, fmt.Sprintf("%s=%d", name, s.Ports[name]))
		}
		rows = append(rows, []string{"ports", strings.Join(ports, " ")})
	}
	if s.Announced != nil {
		rows = append(rows, []string{"announced", cmp.Or(text.Printable(*s.Announced), "no: "+unannouncedReason)})
	}
	if s.Shim != 0 || s.Supervisor != 0 {
		pids := formatPID("shim", s.Shim) + ", " + formatPID("supervisor", s.Supervisor)
		if s.Supervisor != 0 && s.Version != "" {
			pids += " (version " + s.Version + ")"
		}
		rows = append(rows, []string{"PIDs", pids})
	}
	return slices.Concat(rows, s.summaryRows(), s.snoozeRows(), s.sandboxRows(now))
}

func hostPIDs(v *taskdir.View) map[string]int {
	if !v.HasPIDNamespace() {
		return nil
	}
	pids := make(map[string]int)
	for _, p := range v.State.Processes {
		if last := p.Last(); last != nil && last.Live() {
			pids[p.Name] = v.MainPID(last)
		}
	}
	return pids
}

func formatPID(name string, pid int) string {
	if pid == 0 {
		return "no " + name
	}
	return fmt.Sprintf("%s %d", name, pid)
}

// ProcessTable returns the table of the processes.
func (s Status) ProcessTable(now machine.Instant) format.Table {
	rows := format.Table{{"PROCESS", "STATE", "RUN", "FAILURES", "PID", "TOOK", ""}}
	for _, p := range s.Processes {
		p = ForDisplay(p, s.State.IsTerminal())
		run, duration, pid := "-", "", ""
		if last := p.Last(); last != nil {
			run = fmt.Sprint(last.Run)
			duration = format.Duration(RunDuration(last, now))
			main := last.Pid
			if s.HostPIDs != nil {
				main = s.HostPIDs[p.Name]
			}
			if last.Live() && main != 0 {
				pid = fmt.Sprint(main)
			}
		}
		note := health.Reword(ProcessNote(p, now))
		if note == "" && s.State.IsTerminal() && p.Last() == nil {
			note = "never ran"
		} else if note == "" && p.Final {
			note = "final process"
		}
		rows = append(rows, []string{p.Name, string(p.State), run, fmt.Sprint(p.Failures), pid, duration, note})
	}
	return rows
}
