package taskview

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
)

// RunTable returns a table of all runs in the history, or nil if there are none.
func RunTable(processes []machine.ProcessState, now machine.Instant) format.Table {
	rows := format.Table{{"RUN", "STATE", "STARTED", "TOOK", "CPU", "MEMORY", ""}}
	for _, p := range processes {
		for i := range p.History {
			r := &p.History[i]
			start := r.Started
			if start.Wall == 0 {
				start = r.Forked
			}
			cpu, memory := "", ""
			if r.Rusage != (machine.Rusage{}) {
				cpu = format.Duration(time.Duration(r.Rusage.User + r.Rusage.System))
				memory = format.Size(r.Rusage.MaxRSS)
			}
			rows = append(rows, []string{
				fmt.Sprintf("%s/%d", p.Name, r.Run), string(runState(r)), time.Unix(0, start.Wall).Format(time.DateTime),
				format.Duration(RunDuration(r, now)), cpu, memory, RunNote(r),
			})
		}
	}
	if len(rows) == 1 {
		return nil
	}
	return rows
}

// RunNote describes how a run exited and which requests led to that.
func RunNote(r *machine.Run) string {
	var parts []string
	if note := exitNote(r); note != "" {
		parts = append(parts, note)
	}
	if r.Stop != nil {
		parts = append(parts, fmt.Sprintf("sent %s: %s", r.Stop.Signal, StopReason(r)))
	}
	if r.Kill != "" {
		parts = append(parts, "killed: "+DescribeCause(r.Kill))
	}
	for _, s := range r.Signals {
		parts = append(parts, fmt.Sprintf("sent %s %s on request", s.Signal, text.Count(s.Times, "time")))
	}
	return strings.Join(parts, "; ")
}

// RunDetails returns the details of one run as name-value rows. pid is its View.MainPID.
func RunDetails(r *machine.Run, pid int, now machine.Instant) format.Table {
	rows := format.Table{{"state", string(runState(r))}}
	add := func(name, text string) {
		if text != "" {
			rows = append(rows, []string{name, text})
		}
	}
	formatTime := func(at machine.Instant) string {
		if at.Wall == 0 {
			return ""
		}
		return time.Unix(0, at.Wall).Format(time.DateTime)
	}
	add("result", RunNote(r))
	add("started", formatTime(r.Started))
	add("ready", formatTime(r.Ready))
	add("healthy", formatTime(r.Healthy))
	if !r.Live() {
		add("exited", formatTime(r.Ended))
	}
	add("duration", format.Duration(RunDuration(r, now)))
	if r.Live() && pid != 0 {
		add("pid", fmt.Sprint(pid))
	}
	if r.Rusage != (machine.Rusage{}) {
		add("CPU time", fmt.Sprintf("%s user, %s system", format.Duration(time.Duration(r.Rusage.User)), format.Duration(time.Duration(r.Rusage.System))))
		add("peak memory", format.Size(r.Rusage.MaxRSS))
	}
	if p := r.PreStop; p != nil {
		add("pre_stop", cmp.Or(p.Failure, map[bool]string{true: "done", false: "running"}[p.Completed]))
	}
	if r.Unhealthy != nil {
		add("health", r.Unhealthy.Reason)
	}
	return rows
}
