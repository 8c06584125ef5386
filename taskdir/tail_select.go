package taskdir

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// logProcess describes a process whose log is being read.
type logProcess struct {
	name  string
	runs  []machine.Run // retained runs
	final bool          // no further run will start automatically
}

// process returns the current state of the selected process.
func (t *tailer) process() (*logProcess, error) {
	if t.name == "" {
		name, err := t.selectProcess()
		if err == nil {
			err = t.checkHasLogs(name)
		}
		if err != nil {
			return nil, err
		}
		t.name = name
	}
	p, err := t.logProcess(t.name)
	if err == nil && t.isRestarting() {
		p.final = false
	}
	return p, err
}

func (r *taskReader) logProcess(name string) (*logProcess, error) {
	p, ok := r.machine.Process(name)
	if !ok {
		return nil, fmt.Errorf("the task no longer has a process %s", task.Quote(name))
	}
	return &logProcess{name: p.Name, runs: p.History, final: p.Retired != "" || r.machine.TaskState.IsTerminal()}, nil
}

// isRestarting reports whether the task is stopping, or has stopped, only to be started again.
func (r *taskReader) isRestarting() bool {
	if state := r.machine.TaskState; state.IsTerminal() && state != machine.Killed {
		return false
	}
	kill := r.machine.Kill
	return kill != nil && kill.Shutdown && kill.Why().Kind == health.KillForRestart
}

// selectProcess returns the name of the selected process.
func (t *tailer) selectProcess() (string, error) {
	if t.launch == nil {
		return "", t.logsError()
	}
	var names []string
	for i := range t.launch.Task.Processes {
		name := t.launch.Task.Processes[i].Name
		if name == t.Process {
			return name, nil
		}
		names = append(names, name)
	}
	switch near := task.Nearest(t.Process, names); {
	case t.Process == "" && len(names) == 1:
		return names[0], nil
	case t.Process == "":
		return "", fmt.Errorf("the task has %d processes; specify one of %s", len(names), quoteNames(names))
	case near != "":
		return "", fmt.Errorf("the task has no process %s; did you mean %s?", task.Quote(t.Process), task.Quote(near))
	}
	return "", fmt.Errorf("the task has no process %s; its processes are %s", task.Quote(t.Process), quoteNames(names))
}

// checkHasLogs returns an error if the process does not write log files.
func (r *taskReader) checkHasLogs(process string) error {
	for i := range r.launch.Task.Processes {
		p := &r.launch.Task.Processes[i]
		if p.Name != process {
			continue
		}
		switch p.Logger.Destination {
		case task.ToNone:
			return fmt.Errorf("process %s has no log files: its logger destination is none", task.Quote(process))
		case task.ToConsole:
			return fmt.Errorf("process %s has no log files: its logger destination is console; see %s", task.Quote(process), r.dir.Console())
		}
	}
	return nil
}

// selectRun returns the first run to show, or nil if there is none yet.
func (t *tailer) selectRun(p *logProcess) (*task.RunID, error) {
	if len(p.runs) == 0 && (t.Run == nil || t.Follow && *t.Run == 0) {
		return nil, nil
	}
	if len(p.runs) == 0 {
		return nil, fmt.Errorf("process %s has not run yet", task.Quote(p.name))
	}
	latest := p.runs[len(p.runs)-1].Run
	if t.Run == nil {
		return &task.RunID{Process: p.name, Run: latest}, nil
	}
	for i := range p.runs {
		if p.runs[i].Run == *t.Run {
			return &task.RunID{Process: p.name, Run: *t.Run}, nil
		}
	}
	return nil, fmt.Errorf("run %d of process %s not found; the latest run is %d", *t.Run, task.Quote(p.name), latest)
}

// hasEnded reports whether a run has ended or is no longer retained.
func (p *logProcess) hasEnded(run int) bool {
	for i := range p.runs {
		if p.runs[i].Run == run {
			return !p.runs[i].Live()
		}
	}
	return true
}

// isStarting reports whether a run has been recorded but has not started yet.
func (p *logProcess) isStarting(run int) bool {
	return slices.ContainsFunc(p.runs, func(r machine.Run) bool { return r.Run == run && r.State == machine.Forked })
}

// clampTimes moves the lines of a run between its start and its exit. Timestamps of logs are
// coarser than the journal's, and the shim may read the last output just after the exit.
func (p *logProcess) clampTimes(run int, lines []Line) {
	index := slices.IndexFunc(p.runs, func(r machine.Run) bool { return r.Run == run })
	if index < 0 {
		return
	}
	r := &p.runs[index]
	for i := range lines {
		at := lines[i].At.UnixNano()
		if late := time.Duration(at - r.Ended.Wall); late >= 0 && late < maxDrainDelay {
			at = r.Ended.Wall - 1
		}
		lines[i].At = time.Unix(0, max(at, r.Started.Wall))
	}
}

// maxDrainDelay is how long after its exit output is attributed to a run rather than its orphans.
const maxDrainDelay = 5 * time.Second

// nextRun returns the first retained run after the given one, or nil.
func (p *logProcess) nextRun(run int) *task.RunID {
	for i := range p.runs {
		if p.runs[i].Run > run {
			return &task.RunID{Process: p.name, Run: p.runs[i].Run}
		}
	}
	return nil
}

func quoteNames(names []string) string {
	const maxListed = 8
	var quoted []string
	for _, n := range names[:min(maxListed, len(names))] {
		quoted = append(quoted, task.Quote(n))
	}
	s := strings.Join(quoted, ", ")
	if len(names) > maxListed {
		s += fmt.Sprintf(" and %d more", len(names)-maxListed)
	}
	return s
}
