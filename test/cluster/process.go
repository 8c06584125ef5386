package cluster

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

const (
	sigkill = 9

	// never is the delay of something that does not happen.
	never = 100 * 365 * 24 * time.Hour

	// firstProbeDelay is the time from the start of a run to its first probes.
	firstProbeDelay = 200 * time.Millisecond
)

// process is a simulated run of a process. The package documentation lists its behaviors.
type process struct {
	id         task.RunID
	started    time.Time
	signaled   time.Time // when it got its first signal
	ended      time.Time // zero if it runs, or has died with its container
	readyAt    time.Time
	hangAt     time.Time
	sick       bool // its readiness checks pass although it hangs
	exitAt     time.Time
	loseShimAt time.Time
	status     int           // at exitAt
	stopTime   time.Duration // from the stop signal to the exit
	signals    []int         // that it has received
}

// newProcess starts the behavior that a command line describes.
func newProcess(id task.RunID, cmdline, host string) *process {
	options := map[string]string{}
	for word := range strings.FieldsSeq(cmdline) {
		name, value, _ := strings.Cut(word, "=")
		options[name] = value
	}
	if only := options["on"]; only != "" && only != host {
		clear(options)
	}
	duration := func(name string, fallback time.Duration) time.Duration {
		if options[name] == "never" {
			return never
		}
		if d, err := time.ParseDuration(options[name]); err == nil {
			return d
		}
		return fallback
	}
	start := time.Now()
	p := &process{
		id:         id,
		started:    start,
		readyAt:    start.Add(duration("ready", 0)),
		hangAt:     start.Add(duration("hang", never)),
		exitAt:     start.Add(duration("exit", never)),
		loseShimAt: start.Add(duration("lose-shim", never)),
		status:     1,
		stopTime:   duration("stop", 100*time.Millisecond),
	}
	if status, err := strconv.Atoi(options["status"]); err == nil {
		p.status = status
	}
	return p
}

func (p *process) isHung() bool { return !time.Now().Before(p.hangAt) }

func (p *process) signal(number int) {
	p.signals = append(p.signals, number)
	p.signaled = cmp.Or(p.signaled, time.Now())
}

func (e *executorLoop) performForMachine(action machine.Action) {
	switch a := action.(type) {
	case machine.Spawn:
		i := slices.IndexFunc(e.request.Launch.Task.Processes, func(p task.Process) bool { return p.Name == a.Process })
		cmdline := e.request.Launch.Task.Processes[i].Cmdline
		if e.task.defect == FailingPrograms {
			cmdline = "exit=1s ready=never"
		}
		e.processes[a.Process] = newProcess(a.RunID, cmdline, e.task.Host.Name)
		e.task.runs = append(e.task.runs, e.processes[a.Process])
		e.task.started = cmp.Or(e.task.started, time.Now())
		e.apply(machine.Started{RunID: a.RunID, Pid: 2, Start: 1})
	case machine.Stop:
		if p := e.processes[a.Process]; p != nil {
			p.signal(a.Signal.Number())
			if at := time.Now().Add(p.stopTime); !p.isHung() && at.Before(p.exitAt) {
				p.exitAt, p.status = at, 0
			}
		}
	case machine.Kill:
		e.kill(e.processes[a.Process])
	case machine.Clear:
		for _, p := range e.processes {
			e.kill(p)
		}
		e.apply(machine.Cleared{})
	case machine.End:
		e.done = true
		e.task.released = time.Now()
	}
}

// kill kills a process, which may be nil.
func (e *executorLoop) kill(p *process) {
	if p != nil {
		e.task.cutShort = e.task.cutShort || !p.isHung()
		p.signal(sigkill)
		e.reap(p, machine.Exit{Signal: sigkill})
	}
}

func (e *executorLoop) reap(p *process, exit machine.Exit) {
	delete(e.processes, p.id.Process)
	p.ended = time.Now()
	exit.RunID = p.id
	exit.Signals = p.signals
	e.apply(e.machine.ExitRecord(now(), exit))
}

// runProcesses carries out the exits and probes that are due.
func (e *executorLoop) runProcesses() {
	at := time.Now()
	for _, p := range e.processes {
		switch {
		case !at.Before(p.loseShimAt):
			e.task.destroy(mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED)
			return
		case !at.Before(p.exitAt):
			e.reap(p, machine.Exit{Exit: &p.status, Tail: "simulated failure"})
		}
	}
	due := e.probes
	e.probes = map[machine.ActiveCheck]time.Time{}
	for _, check := range e.machine.ActiveChecks() {
		next, known := due[check]
		if !known {
			next = at.Add(firstProbeDelay)
		} else if !at.Before(next) {
			next = at.Add(e.probe(check))
		}
		e.probes[check] = next
	}
}

// probe probes a check, and returns its interval. The task's own check probes its first process.
func (e *executorLoop) probe(check machine.ActiveCheck) (interval time.Duration) {
	spec := &e.request.Launch.Task
	def, p := spec.Check, e.processes[spec.Processes[0].Name]
	for _, process := range spec.Processes {
		for i, c := range process.Checks {
			if process.Name == check.Process && c.Name == check.Check {
				def, p = &process.Checks[i], e.processes[process.Name]
			}
		}
	}
	result := machine.ProbeResult{At: now(), Outcome: judge.OK}
	starting := p != nil && (e.task.isUnreadyAt(time.Now()) || time.Now().Before(p.readyAt))
	if p == nil || (p.isHung() && (!p.sick || def.Role == task.Liveness)) || (starting && def.Role != task.Liveness) {
		result.Outcome = judge.Fail
		result.Reason = "no response"
	}
	if record, ok := e.machine.EvaluateResults(check.CheckID, check.Run, result); ok {
		e.apply(record)
	}
	return time.Duration(def.Interval)
}
