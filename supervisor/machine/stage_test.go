package machine

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// stage plays the loop and everything outside of it for a transcript.
type stage struct {
	task     task.Task
	m        *Machine
	now      int64
	journal  [][]byte
	gathered map[string][]Answer // not recorded yet
	held     bool                // nothing is decided, as if the supervisor were dead
	out      strings.Builder
}

const curtain = int64(time.Hour) // the boot time that a transcript shows as 0s

func newStage() *stage {
	return &stage{
		task: task.Task{Name: "t", MaxFailures: 1, FinalizationWait: task.Duration(30 * time.Second)},
		now:  curtain, gathered: make(map[string][]Answer),
	}
}

// command executes one line of a transcript and returns the output.
func (s *stage) command(line string) string {
	s.out.Reset()
	w := split(line)
	switch w.verb {
	case "task":
		s.task.MaxFailures = w.int("max_failures", 1)
		s.task.MaxConcurrency = w.int("max_concurrency", 0)
		s.task.FinalizationWait = w.span("finalization_wait", s.task.FinalizationWait)
		s.task.OOM = task.OOM(w.options["oom"])
		s.task.DiskAction = task.DiskAction(w.options["disk_action"])
		s.task.Resources = w.asked()
		s.task.Lifecycle, s.task.Announce = w.lifecycle(), w.announce()
	case "process":
		s.task.Processes = append(s.task.Processes, parseProcess(w))
	case "check":
		s.checkOf(w)
	case "order":
		s.task.Constraints = append(s.task.Constraints, task.Constraint{Order: w.args})
	default:
		if s.m == nil {
			s.m = New(s.task)
			s.write(Created{ID: "t-1", Name: s.task.Name, Format: 1})
			s.write(TakenUp{Pid: 10, Version: "v0", BootID: "boot1"})
			s.settle()
		}
		s.event(w)
	}
	return s.out.String()
}

// event applies an event and then lets the machine decide.
func (s *stage) event(w words) {
	switch w.verb {
	case "begin":
	case "at":
		s.now = curtain + int64(span(w.args[0]))
	case "wait":
		boot, ok := s.m.Deadline()
		if !ok {
			panic("there is no deadline to wait for")
		}
		s.silentBefore(boot)
		s.now = boot
	case "hold", "go":
		s.held = w.verb == "hold"
	case "full", "room":
		s.m.SetFull(w.verb == "full")
	case "recover":
		s.recover()
	case "compact":
		s.compact()
	case "anew":
		s.anew()
	case "why":
		for _, cause := range s.m.Why(s.instant(), strings.Join(w.args, " ")) {
			s.say("  %s", cause)
		}
		return
	case "status":
		s.status()
		return
	case "asks":
		s.asks()
		return
	case "answer":
		s.answer(w)
	case "snooze", "unsnooze", "kill", "restart", "stop", "start", "send", "pause", "unpause", "resize":
		s.ask(w)
	default:
		s.write(s.fact(w))
	}
	s.settle()
}

// silentBefore panics if the machine decides anything before its deadline.
func (s *stage) silentBefore(boot int64) {
	if d := s.m.Decide(Instant{Boot: boot - 1}); boot > s.now && len(d) > 0 {
		panic(fmt.Sprintf("at %s, before its deadline, the machine says %v", s.clock(boot-1), d))
	}
}

func (s *stage) fact(w words) Record {
	switch w.verb {
	case "brain":
		return TakenUp{Pid: 11, Version: "v0", BootID: w.args[0]}
	case "cleared":
		return Cleared{}
	case "overdisk":
		return OverDisk{Used: int64(w.int("used", 0)), Allowed: int64(w.int("allowed", 0))}
	case "denied":
		return Denied{strings.Join(w.args, " ")}
	case "undead":
		return Unkillable{[]Undead{{Pid: w.int("pid", 0), Command: w.options["command"], State: "D", Channel: w.options["channel"]}}}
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
	case "emptied":
		return Emptied{id}
	case "thinned":
		return OOMKilled{id, *s.oom(w)}
	case "gathered":
		return Gathered{RunID: id, For: w.options["for"], Failure: w.options["failure"]}
	}
	return s.m.Judge(s.instant(), s.exit(w, id))
}

func (s *stage) exit(w words, id task.RunID) Exit {
	e := Exit{RunID: id, Left: w.int("left", 0), Tail: w.options["tail"], At: s.instant()}
	e.OOM = s.oom(w)
	for _, n := range strings.FieldsFunc(w.options["delivered"], func(r rune) bool { return r == ',' }) {
		e.Signals = append(e.Signals, task.Signal(n).Number())
	}
	if v, ok := w.options["at"]; ok {
		e.At.Boot = curtain + int64(span(v))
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
		panic("there is no command " + w.verb)
	}
	return e
}

func (s *stage) oom(w words) *OOM {
	v, ok := w.options["oom"]
	if !ok {
		return nil
	}
	return &OOM{Limit: Level(v), Bytes: int64(w.int("limit", 0)), Peak: int64(w.int("peak", 0)), Kills: w.int("kills", 1)}
}

// run parses "web/3", or "web" for the latest run of web.
func (s *stage) run(name string) task.RunID {
	process, n, given := strings.Cut(name, "/")
	id := task.RunID{Process: process}
	if given {
		id.Run, _ = strconv.Atoi(n)
	} else if p, _ := s.m.find(id); p != nil {
		id.Run = p.runs - 1
	}
	return id
}

func (s *stage) ask(w words) {
	var r Record
	by := "uid 0 (root)"
	switch w.verb {
	case "kill":
		r = KillAsked{Grace: w.span("grace", task.Duration(time.Minute)), Lose: w.has("lose"), By: by, Reason: w.options["reason"], Shutdown: w.has("shutdown")}
	case "restart":
		r = RestartAsked{w.args[0], by}
	case "stop":
		r = StopAsked{w.args[0], by}
	case "start":
		r = StartAsked{w.args[0], by}
	case "send":
		r = SignalAsked{task.RunID{Process: w.args[0]}, task.Signal(w.args[1]), by}
	}
	switch w.verb {
	case "snooze", "unsnooze":
		r = s.snooze(w)
	case "pause":
		r = PauseAsked{by}
	case "unpause":
		r = UnpauseAsked{by}
	case "resize":
		r = ResizeAsked{Process: strings.Join(w.args, " "), Limits: w.resources(), By: by}
	}
	d, err := s.m.Ask(r)
	if err != nil {
		s.say("refused: %v", err)
		return
	}
	s.decided(d)
}

func (s *stage) instant() Instant { return Instant{Boot: s.now, Wall: s.now + 1753e15} }

// settle does the work of the loop.
func (s *stage) settle() {
	if s.held {
		return
	}
	for range 1000 {
		decisions := s.m.Decide(s.instant())
		for _, d := range decisions {
			s.decided(d)
		}
		if len(decisions) == 0 {
			return
		}
	}
	panic("the machine does not come to rest")
}

func (s *stage) decided(d Decision) {
	line := showRecord(s, d.Record)
	if d.Act != nil {
		line += "  → " + showAct(d.Act)
	}
	s.record(d.Record, line)
}

func (s *stage) write(r Record) { s.record(r, showRecord(s, r)) }

func (s *stage) record(r Record, line string) {
	payload := Encode(s.m.Seq()+1, s.instant(), r)
	if err := s.m.Apply(s.instant(), r); err != nil {
		s.say("error: %v", err)
		return
	}
	s.journal = append(s.journal, payload)
	s.say("%s", line)
}

func (s *stage) recover() {
	full := s.m.full
	s.m = New(s.task)
	s.m.SetFull(full)
	for _, payload := range s.journal {
		if err := s.m.Replay(payload); err != nil {
			panic(err)
		}
	}
	for _, act := range s.m.Outstanding() {
		s.say("outstanding: %s", showAct(act))
	}
}

func (s *stage) compact() { s.replace(s.m.Snapshot()) }

func (s *stage) anew() { s.replace(s.m.AfterShutdown(s.instant())) }

// replace replaces the journal with records, and recovers from them.
func (s *stage) replace(records []Record, err error) {
	if err != nil {
		s.say("refused: %v", err)
		return
	}
	s.say("%d records become %d", s.m.Seq(), len(records))
	s.journal = nil
	for _, r := range records {
		s.journal = append(s.journal, Encode(records[0].(Snapshot).Head.Records, s.instant(), r))
	}
	s.recover()
}
