package show

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Status is one task as `dewar status --json` prints it. Its field names are stable;
// unknown values are absent.
type Status struct {
	ID         string                 `json:"id"`
	Name       string                 `json:"name,omitempty"`
	Directory  string                 `json:"directory"`
	Container  *observer.Container    `json:"container,omitempty"` // if a Mesos agent runs the task
	State      machine.TaskState      `json:"state,omitempty"`
	Reason     string                 `json:"reason,omitempty"`
	Since      time.Time              `json:"since,omitzero"`    // when State was reached
	Launched   time.Time              `json:"launched,omitzero"` //
	Owner      string                 `json:"owner,omitempty"`
	User       string                 `json:"user,omitempty"`
	File       string                 `json:"file,omitempty"`
	Ports      map[string]int         `json:"ports,omitempty"`
	Job        string                 `json:"job,omitempty"`      // the job, if a scheduler runs the task …
	Instance   *int                   `json:"instance,omitempty"` // … and the number of the instance
	KnownAs    string                 `json:"known_as,omitempty"` // the scheduler's id for the task, if that is not a valid id of Dewar
	Shim       int                    `json:"shim,omitempty"`     // pid
	Supervisor int                    `json:"brain,omitempty"`    // pid
	Version    string                 `json:"version,omitempty"`  // of the supervisor that ran last
	Quarantine string                 `json:"quarantine,omitempty"`
	Trouble    []string               `json:"trouble"` // problems of Dewar itself, and the commands that help
	Counts     machine.Counts         `json:"counts"`
	Processes  []machine.ProcessState `json:"processes,omitempty"`

	Health   string    `json:"health,omitempty"`  // the worst verdict of its checks: unhealthy, starting or healthy; absent without checks
	Restarts int       `json:"restarts"`          // runs of all processes, without the first of each
	Failing  []Failing `json:"failing,omitempty"` // the processes that fail

	Checks  []machine.CheckState `json:"checks,omitempty"`  // the task's own; those of processes are in Processes
	Snoozes []machine.Snooze     `json:"snoozes,omitempty"` // the active ones

	Paused  *machine.AskedPause       `json:"paused,omitempty"`
	Groups  *sandbox.Groups           `json:"groups,omitempty"`  // where its control groups are, or why there are none
	Resized map[string]task.Resources `json:"resized,omitempty"` // limits that people have changed, by process; "" is the task's
	Undead  []machine.Undead          `json:"undead,omitempty"`  // processes that were killed but are still alive
	Disk    *sandbox.DiskUsage        `json:"disk,omitempty"`    // the size of the sandbox when it was last determined

	Announced *string `json:"announced,omitempty"` // the task's node in ZooKeeper; empty: it should be announced, but is not
}

// Of returns the status of a task.
func Of(v *observer.View, now time.Time) Status {
	s := Status{
		ID: v.ID, Directory: string(v.Dir), Container: v.Container, State: v.State.State, Reason: v.State.Reason,
		Shim: v.Shim, Supervisor: v.Supervisor, Trouble: Trouble(v, now), Counts: v.State.Counts, Processes: v.State.Processes,
		Checks: v.State.Checks, Snoozes: v.State.Snoozes,
		Paused: v.State.Pause, Groups: v.Groups, Resized: v.State.Resized, Undead: v.State.Undead, Disk: v.Disk,
		Announced: v.Announced, Failing: failingProcesses(v.State.Processes, now),
	}
	s.Health = s.worstVerdict()
	for _, p := range s.Processes {
		s.Restarts += max(0, p.Runs-1)
	}
	if b := v.State.Supervisor; b != nil {
		s.Version = b.Version
	}
	if v.State.Since.Wall != 0 {
		s.Since = time.Unix(0, v.State.Since.Wall)
	}
	if v.Quarantine != nil && !errors.Is(v.Quarantine, fs.ErrPermission) && !errors.Is(v.Quarantine, observer.ErrNotTask) {
		s.Quarantine = v.Quarantine.Error()
	}
	if l := v.Launch; l != nil {
		s.Name, s.Owner, s.User, s.File, s.Ports = l.Task.Name, l.Owner, l.User, l.SourceFile, l.Ports
		s.Launched, s.KnownAs = time.Unix(0, l.Launched), l.KnownAs
		if l.Job != (task.JobKey{}) {
			s.Job, s.Instance = l.Job.String(), &l.Instance
		}
	}
	return s
}

// Trouble returns sentences about problems with the task's shim and supervisor, with
// the commands that help. Missing programs are no problem once the task has ended.
func Trouble(v *observer.View, now time.Time) []string {
	said := []string{}
	if errors.Is(v.Quarantine, fs.ErrPermission) {
		return append(said, fmt.Sprintf("it is another user's, and cannot be read: %v", v.Quarantine))
	}
	if errors.Is(v.Quarantine, observer.ErrNotTask) {
		return append(said, v.Quarantine.Error())
	}
	if v.Quarantine != nil {
		said = append(said, fmt.Sprintf("in quarantine: %v; nothing but a kill is possible: dewar kill %s", v.Quarantine, v.ID))
	}
	switch {
	case v.Unsupervised() && v.Container != nil:
		said = append(said, observer.ContainerOver)
	case v.Unsupervised():
		why := "neither its shim nor its supervisor is running"
		if v.Rebooted {
			why = "the machine was rebooted"
		}
		said = append(said, "orphaned: "+why+"; "+whatToType(v))
	}
	if v.Failing != nil && !v.Over() {
		said = append(said, failing(v, now)+"; its log is "+v.Dir.BrainLog())
	}
	if v.EndRequest != nil && !v.Over() {
		said = append(said, fmt.Sprintf("asked to end by %s, with a grace of %s", v.EndRequest.By, Span(v.EndRequest.Grace)))
	}
	if !v.Away.IsZero() {
		said = append(said, fmt.Sprintf("the Mesos agent has been away for %s: the task goes on, and is ended if the agent does not come back in time", Span(now.Sub(v.Away))))
	}
	if v.State.Full {
		said = append(said, "the disk is full: nothing is started until there is room; dewar rm removes tasks that have ended")
	}
	if v.Torn > 0 {
		said = append(said, fmt.Sprintf("the last %d bytes of its journal are not a complete record; the next supervisor removes them", v.Torn))
	}
	for _, p := range v.Problems {
		said = append(said, p.Error())
	}
	return said
}

// whatToType returns the commands that resume or end a task without shim and
// supervisor.
func whatToType(v *observer.View) string {
	if v.EndRequest != nil {
		return fmt.Sprintf("it is to be ended: dewar kill %s does", v.ID)
	}
	return fmt.Sprintf("dewar resume %s goes on with it, dewar kill %s ends it", v.ID, v.ID)
}

// failing says that the supervisor keeps failing and when the shim, if it is running,
// starts the next one.
func failing(v *observer.View, now time.Time) string {
	f := v.Failing
	said := fmt.Sprintf("%s; the last one died %s ago", v.SupervisorFailure(), Span(now.Sub(f.At)))
	if v.Shim != 0 && f.Next.After(now) {
		said += ", another is tried in " + Span(f.Next.Sub(now))
	}
	lines := strings.Split(f.Stderr, "\n")
	if i := machine.ErrorLine(lines); i >= 0 {
		said += "; it said: " + LastLine(lines[i])
	}
	return said
}

// List returns a line for each task, followed by their problems. Columns that would be empty are
// left out. look returns a line as it is to appear; its task is nil for the head.
func List(all []Status, now time.Time, look func(s *Status, line string) string) string {
	rows := Table{ListHead}
	troubles := ""
	for _, s := range all {
		rows = append(rows, s.Row(now))
		for _, t := range s.Problems() {
			troubles += fmt.Sprintf("! %s: %s\n", s.ID, Printable(t))
		}
	}
	var b strings.Builder
	for i, line := range strings.Split(strings.TrimSuffix(rows.withoutEmpty().String(), "\n"), "\n") {
		var s *Status
		if i > 0 {
			s = &all[i-1]
		}
		b.WriteString(look(s, line) + "\n")
	}
	return b.String() + troubles
}

// Problems returns sentences about what is wrong with Dewar or the kernel, and not with the task.
func (s Status) Problems() []string { return slices.Concat(s.Trouble, undead(s.Undead)) }

// ListHead are the names of the columns in a list of tasks.
var ListHead = []string{"TASK", "STATE", "FOR", "HEALTH", "RESTARTS", ""}

// Row returns the cells of a task's row in the list.
func (s Status) Row(now time.Time) []string {
	since, restarts := "", ""
	if !s.Since.IsZero() {
		since = Span(now.Sub(s.Since))
	}
	if s.Restarts > 0 {
		restarts = fmt.Sprint(s.Restarts)
	}
	var what []string
	for _, f := range s.Failing {
		what = append(what, f.String())
	}
	if s.Paused != nil {
		what = append(what, "paused")
	}
	what = append(what, Tally(s.Counts))
	if ill := s.Unhealthy(); len(ill) > 0 {
		what = append(what, "unhealthy: "+few(ill))
	}
	if snoozed := s.snoozing(); snoozed != "" {
		what = append(what, "snoozed: "+snoozed)
	}
	if s.State.Over() {
		what = []string{s.Reason}
	}
	return []string{s.ID, s.state(), since, s.Health, restarts, strings.Join(what, "; ")}
}

func (s Status) state() string {
	switch {
	case s.State != "":
		return string(s.State)
	case s.Name == "":
		return "unknown"
	}
	return "not begun"
}

// Text returns everything that is known about a task.
func (s Status) Text(now machine.Instant) string {
	wall := time.Unix(0, now.Wall)
	var b strings.Builder
	fmt.Fprintf(&b, "task %s  %s", s.ID, s.state())
	if !s.Since.IsZero() {
		fmt.Fprintf(&b, ", for %s", Span(wall.Sub(s.Since)))
		if s.State.Over() {
			fmt.Fprintf(&b, " (since %s)", s.Since.Format(time.DateTime))
		}
	}
	b.WriteString("\n")
	if s.Reason != "" {
		fmt.Fprintf(&b, "  %s\n", Printable(s.Reason))
	}
	for _, f := range s.Failing {
		if f.Times > 1 && !s.State.Over() {
			fmt.Fprintf(&b, "  %s\n", Printable(f.String()))
		}
	}
	for _, t := range s.Problems() {
		fmt.Fprintf(&b, "! %s\n", Printable(t))
	}
	b.WriteString(s.Origin(now).String())
	if n := s.Counts.Processes; n > 0 {
		waiting := "waiting"
		if s.State.Over() {
			waiting = "not finished"
		}
		fmt.Fprintf(&b, "processes  %d: %s; %d runs so far\n", n, tally(s.Counts, waiting), s.Counts.Runs)
	}
	if len(s.Processes) > 0 {
		b.WriteString("\n" + s.ProcessTable(now).String())
	}
	if checks := s.CheckTable(now); len(checks) > 0 {
		b.WriteString("\n" + checks.String())
	}
	return b.String()
}

// unannounced is the text for a task that should be announced in ZooKeeper but is not.
const unannounced = "not at present: it is not healthy and ready, or its brain.log has the reason"

// Origin says where the task came from, which shim and supervisor run it, and in which environment:
// rows of a name and a text.
func (s Status) Origin(now machine.Instant) Table {
	rows := Table{{"directory", s.Directory}}
	if c := s.Container; c != nil {
		rows = append(rows, []string{"in Mesos", Printable(fmt.Sprintf("executor %s of framework %s, container %s", c.Executor, c.Framework, c.ID))})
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
		rows = append(rows, []string{"known as", task.Quote(s.KnownAs)})
	}
	if len(s.Ports) > 0 {
		var ports []string
		for _, name := range slices.Sorted(maps.Keys(s.Ports)) {
			ports = append(ports, fmt.Sprintf("%s=%d", name, s.Ports[name]))
		}
		rows = append(rows, []string{"ports", strings.Join(ports, " ")})
	}
	if s.Announced != nil {
		rows = append(rows, []string{"announced", cmp.Or(Printable(*s.Announced), unannounced)})
	}
	if s.Shim != 0 || s.Supervisor != 0 {
		keepers := pid("shim", s.Shim) + ", " + pid("supervisor", s.Supervisor)
		if s.Supervisor != 0 && s.Version != "" {
			keepers += " of version " + s.Version
		}
		rows = append(rows, []string{"kept by", keepers})
	}
	return slices.Concat(rows, s.snoozed(), s.sandbox(now))
}

func pid(who string, pid int) string {
	if pid == 0 {
		return "no " + who + " now"
	}
	return fmt.Sprintf("%s %d", who, pid)
}

// ProcessTable returns the table of the processes.
func (s Status) ProcessTable(now machine.Instant) Table {
	rows := Table{{"PROCESS", "STATE", "RUN", "FAILURES", "PID", "TOOK", ""}}
	for _, p := range s.Processes {
		p = AsShown(p, s.State.Over())
		run, took, pid := "-", "", ""
		if last := p.Last(); last != nil {
			run = fmt.Sprint(last.Run)
			took = Span(Took(last, now))
			if last.Live() && last.Pid != 0 {
				pid = fmt.Sprint(last.Pid)
			}
		}
		note := Note(p, now)
		if note == "" && s.State.Over() && p.Last() == nil {
			note = "never ran"
		} else if note == "" && p.Final {
			note = "finalizer"
		}
		rows = append(rows, []string{p.Name, string(p.State), run, fmt.Sprint(p.Failures), pid, took, note})
	}
	return rows
}
