package machine

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// simulator stands in for the loop and its environment in a transcript.
type simulator struct {
	task      task.Task
	budget    task.Duration // the timeout of the restart budget
	m         *Machine
	now       int64
	journal   [][]byte
	buffered  map[string][]ProbeResult // not recorded yet
	suspended bool                     // nothing is decided, as if the supervisor were dead
	out       strings.Builder
}

const zeroBoot = int64(time.Hour) // the boot time that a transcript shows as 0s

func newSimulator() *simulator {
	return &simulator{
		task: task.Task{Name: "t", MaxFailures: 1, FinalizationWait: task.Duration(30 * time.Second)},
		now:  zeroBoot, buffered: make(map[string][]ProbeResult),
	}
}

// command executes one line of a transcript and returns the output.
func (s *simulator) command(line string) string {
	s.out.Reset()
	w := parseCommand(line)
	switch w.verb {
	case "task":
		s.task.MaxFailures = w.int("max_failures", 1)
		s.task.MaxConcurrency = w.int("max_concurrency", 0)
		s.task.FinalizationWait = w.duration("finalization_wait", s.task.FinalizationWait)
		s.task.OOM = task.OOM(w.options["oom"])
		s.task.DiskAction = task.DiskAction(w.options["disk_action"])
		if w.has("require_final") {
			s.task.Behaviors = []task.Behavior{task.RequireFinal}
		}
		if w.has("await_steps") {
			s.task.Behaviors = append(s.task.Behaviors, task.AwaitSteps)
		}
		s.task.Resources = w.optionalResources()
		s.task.Lifecycle, s.task.Announce = w.lifecycle(), w.announce()
	case "restart-budget":
		s.budget = w.duration("timeout", 0)
	case "process":
		s.task.Processes = append(s.task.Processes, parseProcess(w))
	case "check":
		s.addCheck(w)
	case "order":
		s.task.Constraints = append(s.task.Constraints, task.Constraint{Order: w.args})
	default:
		if s.m == nil {
			s.m = s.newMachine()
			s.write(Created{ID: "t-1", Name: s.task.Name, Format: 1})
			s.write(Attached{Pid: 10, Version: "v0", BootID: "boot1"})
			s.settle()
		}
		s.event(w)
	}
	return s.out.String()
}

// event applies an event and then lets the machine decide.
func (s *simulator) event(w commandLine) {
	switch w.verb {
	case "begin":
	case "at":
		s.now = zeroBoot + int64(mustParseDuration(w.args[0]))
	case "next-deadline":
		boot, ok := s.m.Deadline()
		if !ok {
			panic("no deadline is set")
		}
		s.assertIdleBefore(boot)
		s.now = boot
	case "suspend-decisions", "resume-decisions":
		s.suspended = w.verb == "suspend-decisions"
	case "disk-full", "disk-freed":
		s.m.SetDiskFull(w.verb == "disk-full")
	case "recover":
		s.runRecovery()
	case "compact":
		s.compact()
	case "start-after-shutdown":
		s.restartAfterShutdown()
	case "start-at-boot":
		s.replace(s.m.AfterBoot(s.instant()))
	case "start-after-undo":
		s.replace(s.m.AfterUndo(s.instant(), "undone", ""))
	case "why":
		s.printWhy(strings.Join(w.args, " "))
		return
	case "status":
		s.printStatus()
		return
	case "active-checks":
		s.printActiveChecks()
		return
	case "restart-request":
		s.printRequest()
		return
	case "restart-reply":
		s.reply(w)
	case "probe":
		s.probe(w)
	case "snooze", "unsnooze", "kill", "restart", "stop", "start", "signal", "pause", "unpause", "resize":
		s.request(w)
	default:
		s.write(s.parseRecord(w))
	}
	s.settle()
}

// assertIdleBefore panics if the machine decides anything before its deadline.
func (s *simulator) assertIdleBefore(boot int64) {
	if d := s.m.Decide(Instant{Boot: boot - 1}); boot > s.now && len(d) > 0 {
		panic(fmt.Sprintf("at %s, before its deadline, the machine decides %v", s.formatTime(boot-1), d))
	}
}

func (s *simulator) parseRecord(w commandLine) Record {
	switch w.verb {
	case "attached":
		return Attached{Pid: 11, Version: "v0", BootID: w.args[0]}
	case "cleared":
		return Cleared{Delay: w.duration("delay", 0)}
	case "disk-exceeded":
		return DiskExceeded{Used: int64(w.int("used", 0)), Allowed: int64(w.int("allowed", 0))}
	case "denied":
		return Denied{strings.Join(w.args, " ")}
	case "storage-waiting":
		return StorageWaiting{strings.Join(w.args, " ")}
	case "unkillable":
		return Unkillable{[]UnkillableProcess{{Pid: w.int("pid", 0), Command: w.options["command"], State: "D", Channel: w.options["channel"]}}}
	case "apply":
		e, err := Decode([]byte(strings.ReplaceAll(strings.Join(w.args, " "), "_", " ")))
		if err != nil {
			panic(err)
		}
		return e.Record
	}
	if r := s.lifecycleCalls(w); r != nil {
		return r
	}
	id := s.run(w.args[0])
	switch w.verb {
	case "started":
		return Started{RunID: id, Pid: 100, Start: 5}
	case "ready":
		return Ready{id}
	case "extended":
		return Extended{id, s.instant().Boot + int64(w.int("for", 0))*int64(time.Second)}
	case "orphans-exited":
		return OrphansExited{id}
	case "oom-killed":
		return OOMKilled{id, *s.oom(w)}
	case "evidence-collected":
		return EvidenceCollected{RunID: id, For: w.options["for"], Failure: w.options["failure"]}
	}
	return s.m.ExitRecord(s.instant(), s.exit(w, id))
}

func (s *simulator) exit(w commandLine, id task.RunID) Exit {
	e := Exit{RunID: id, Orphans: w.int("orphans", 0), Tail: w.options["tail"], At: s.instant()}
	e.OOM = s.oom(w)
	for _, n := range strings.FieldsFunc(w.options["delivered"], func(r rune) bool { return r == ',' }) {
		e.Signals = append(e.Signals, task.Signal(n).Number())
	}
	if v, ok := w.options["at"]; ok {
		e.At.Boot = zeroBoot + int64(mustParseDuration(v))
	}
	switch w.verb {
	case "exit":
		n, err := strconv.Atoi(w.args[1])
		if err != nil {
			panic(err)
		}
		e.Exit = &n
	case "dies":
		e.Signal, e.Core = task.Signal(w.args[1]).Number(), w.has("core")
	case "unstartable":
		e.Error = strings.Join(w.args[1:], " ")
	case "lost":
		e.Lost = "the shim died"
	case "unspawned":
		e.Unspawned = true
	default:
		panic("unknown command " + w.verb)
	}
	return e
}

func (s *simulator) oom(w commandLine) *OOM {
	v, ok := w.options["oom"]
	if !ok {
		return nil
	}
	return &OOM{Limit: Level(v), Bytes: int64(w.int("limit", 0)), Peak: int64(w.int("peak", 0)), Kills: w.int("kills", 1)}
}

// run parses "web/3", or "web" for the latest run of web.
func (s *simulator) run(name string) task.RunID {
	process, n, given := strings.Cut(name, "/")
	id := task.RunID{Process: process}
	if given {
		id.Run, _ = strconv.Atoi(n)
	} else if p, _ := s.m.find(id); p != nil {
		id.Run = p.runs - 1
	}
	return id
}

func (s *simulator) request(w commandLine) {
	var r Record
	by := "uid 0 (root)"
	switch w.verb {
	case "kill":
		r = KillRequested{Grace: w.duration("grace", task.Duration(time.Minute)), Lose: w.has("lose"), By: by, Reason: w.options["reason"], Shutdown: w.has("shutdown")}
	case "restart":
		r = RestartRequested{w.args[0], by}
	case "stop":
		r = StopRequested{w.args[0], by}
	case "start":
		r = StartRequested{Process: w.args[0], By: by}
	case "signal":
		r = SignalRequested{task.RunID{Process: w.args[0]}, task.Signal(w.args[1]), by}
	case "snooze", "unsnooze":
		r = s.snooze(w)
	case "pause":
		r = PauseRequested{by}
	case "unpause":
		r = UnpauseRequested{by}
	case "resize":
		r = ResizeRequested{Process: strings.Join(w.args, " "), Limits: w.resources(), By: by}
	}
	d, err := s.m.HandleRequest(r)
	if err != nil {
		s.printf("rejected: %v", err)
		return
	}
	s.recordDecision(d)
}

func (s *simulator) instant() Instant { return Instant{Boot: s.now, Wall: s.now + 1753e15} }

// settle does the work of the loop.
func (s *simulator) settle() {
	if s.suspended {
		return
	}
	for range 1000 {
		decisions := s.m.Decide(s.instant())
		for _, d := range decisions {
			s.recordDecision(d)
		}
		if len(decisions) == 0 {
			return
		}
	}
	panic("the machine does not settle")
}

func (s *simulator) recordDecision(d Decision) {
	line := formatRecord(s, d.Record)
	if d.Action != nil {
		line += "  → " + formatAction(d.Action)
	}
	s.record(d.Record, line)
}

func (s *simulator) write(r Record) { s.record(r, formatRecord(s, r)) }

func (s *simulator) record(r Record, line string) {
	payload := Encode(s.m.Seq()+1, s.instant(), r)
	if err := s.m.Apply(s.instant(), r); err != nil {
		s.printf("error: %v", err)
		return
	}
	s.journal = append(s.journal, payload)
	s.printf("%s", line)
}

func (s *simulator) runRecovery() {
	full := s.m.diskFull
	s.m = s.newMachine()
	s.m.SetDiskFull(full)
	for _, payload := range s.journal {
		if err := s.m.Replay(payload); err != nil {
			panic(err)
		}
	}
	for _, act := range s.m.Outstanding() {
		s.printf("outstanding: %s", formatAction(act))
	}
}

func (s *simulator) compact() { s.replace(s.m.Snapshot()) }

func (s *simulator) restartAfterShutdown() { s.replace(s.m.AfterShutdown(s.instant())) }

// replace replaces the journal with records, and recovers from them.
func (s *simulator) replace(records []Record, err error) {
	if err != nil {
		s.printf("rejected: %v", err)
		return
	}
	s.printf("%d records become %d", s.m.Seq(), len(records))
	s.journal = nil
	for _, r := range records {
		s.journal = append(s.journal, Encode(records[0].(Snapshot).Head.Records, s.instant(), r))
	}
	s.runRecovery()
}
