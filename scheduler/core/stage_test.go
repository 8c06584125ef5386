package core

import (
	"fmt"
	"github.com/dewarhq/dewar/scheduler/place"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// stage runs the commands of transcripts, and returns the results as text.
type stage struct {
	s     State
	l     *Leader
	now   time.Time
	out   strings.Builder
	known map[string]Task // tasks as they were when they were last printed
	said  map[Key]int     // by job, the number of steps and failures of its updates that were printed
	runs  map[string]bool // what was printed of the runs of schedules

	questions []Question // to coordinators, without an answer
}

var morning = time.Date(2026, 1, 1, 8, 0, 0, 0, time.UTC)

func newStage() *stage {
	return &stage{s: State{Format: Format}, now: morning, known: map[string]Task{}, said: map[Key]int{}, runs: map[string]bool{}}
}

// command runs one line: a verb, its subject, and options such as keep=original.
//
//	create KEY N [service] [max=3] [delay=30s] [wait] [original]    scale KEY N
//	create|update KEY N [tier=preferred] [priority=3] [dedicated=www/own] [everywhere]    quota ROLE [cpu=4] [ram=4GB]
//	restart KEY [0,2] [at_once=2]                                   kill KEY [0,2]
//	update KEY N [cpu=2] [only=0,2] [batch=2] [whole] [sizes=1,2] [stop] [canary=1] [promote] [watch=45s] [start=10m]
//	       [tries=1] [failures=1] [stay] [overlap] [aware] [pulse=5m]    pause|resume|abort|rollback|pulse KEY
//	create|update KEY N when=*/5_*_*_*_* [zone=Europe/Berlin] [collision=skip] [misfire=skip]    cron start|pause|resume KEY
//	assign #1 AGENT    starting|running|finished|failed|killed|lost|unreachable #1 [machine] [REASON_…] [message]
//	ready|unready #1 [message]    (create and update: [readiness])
//	after 30s (applies Woken)    wait 30s (no event)    next (until Due)    show
//	drain HOST[,HOST] [timeout=2h] [for=3h]    activate HOST        (create and update: [count=2] [percentage=50] [healthy=1m] [coordinator])
//	lead               disconnect      offer ID AGENT CPUS [RACK]                   decide
//	answer [why not]   held KEY                                     announce AGENT begin=10m [for=2h] [offer=ID]    withdraw ID
func (g *stage) command(line string) {
	words := strings.Fields(line)
	verb, about, rest := words[0], "", []string(nil)
	if len(words) > 1 {
		about, rest = words[1], words[2:]
	}
	e := Event{}
	if words := strings.Split(line, " by "); len(words) == 2 {
		e.By = words[1]
		rest = rest[:len(rest)-2]
	}
	switch verb {
	case "wait":
		d, err := time.ParseDuration(about)
		must(err)
		g.now = g.now.Add(d)
		return
	case "after":
		d, err := time.ParseDuration(about)
		must(err)
		g.now = g.now.Add(d)
		e.Woken = &Woken{}
	case "next":
		g.now, _ = g.s.Due()
		e.Woken = &Woken{}
	case "show":
		g.show()
		return
	case "lead":
		g.l = Lead(&g.s, place.Config{Seed: 1})
		g.l.Subscribed(g.now)
		return
	case "disconnect":
		g.l.Disconnected()
		return
	case "offer":
		g.l.Offer(g.now, offerOf(about, rest))
		return
	case "decide":
		g.decide()
		return
	case "answer":
		g.answer(strings.Join(words[1:], " "))
		return
	case "held":
		g.held(Key(about))
		return
	case "announce":
		g.announce(about, rest)
		return
	case "withdraw":
		g.l.RescindInverse(g.now, about)
		return
	case "create":
		e.Created = &Created{Job: jobOf(about, rest)}
	case "scale":
		e.Scaled = &Scaled{Job: Key(about), Instances: number(rest[0])}
	case "quota":
		e.QuotaSet = &QuotaSet{Role: about, Quota: quotaOf(rest)}
	case "restart":
		e.Restarted = &Restarted{Job: Key(about), Instances: numbers(rest), AtOnce: number(option(rest, "at_once", "0"))}
	case "kill":
		e.Killed = &Killed{Job: Key(about), Instances: numbers(rest)}
	case "update":
		e.Updated = &Updated{Job: updateOf(about, rest), Instances: numbers(strings.Fields(option(rest, "only", "")))}
	case "pause", "resume", "abort", "rollback", "pulse":
		e.UpdateControlled = &UpdateControlled{Job: Key(about), Action: Action(verb)}
	case "cron":
		e.CronControlled = &CronControlled{Job: Key(rest[0]), Action: CronAction(about)}
	case "drain":
		e.Drained = g.drained(about, rest)
	case "activate":
		e.Activated = &Activated{Hosts: strings.Split(about, ",")}
	case "assign":
		e.Assigned = &Assigned{Task: g.id(about), Agent: rest[0]}
	default:
		r := Reported{Task: g.id(about), Status: Status(strings.ToUpper(verb)), Agent: "a1"}
		if verb == "unreachable" {
			r.Status = TaskPartitioned
		}
		if verb == "ready" || verb == "unready" {
			r.Status, r.Ready = TaskRunning, new(verb == "ready")
		}
		if r.Machine = len(rest) > 0 && rest[0] == "machine"; r.Machine {
			rest = rest[1:]
		}
		if len(rest) > 0 && strings.HasPrefix(rest[0], "REASON_") {
			r.Reason, rest = rest[0], rest[1:]
			g.l.NoteEnd(g.now, r)
		}
		r.Message = strings.Join(rest, " ")
		e.Reported = &r
	}
	g.apply(e)
}

func (g *stage) apply(e Event) Outcome {
	e.At = g.now
	o := g.s.Apply(e)
	switch {
	case o.Refusal != nil:
		fmt.Fprintf(&g.out, "refused, %s: %s\n", o.Refusal.Kind, o.Refusal)
	case o.Again:
		g.out.WriteString("had come before\n")
	case o.Kill != "":
		fmt.Fprintf(&g.out, "kill %s\n", o.Kill)
	case len(o.Tasks) == 0 && (e.Woken == nil || !e.Woken.Resumed): // each session begins with that one
		g.out.WriteString("nothing\n")
	}
	defer g.updates()
	defer g.crons()
	for _, t := range o.Tasks {
		for i := len(g.known[t.ID].Events); i < len(t.Events); i++ {
			step := t.Events[i]
			fmt.Fprintf(&g.out, "#%d %s %s", t.Number, t.Slot(), step.Status)
			if step.Status == TaskAssigned {
				fmt.Fprintf(&g.out, " %s", t.Agent)
			}
			if step.Message != "" {
				fmt.Fprintf(&g.out, ": %s", g.named(step.Message))
			}
			if i == len(t.Events)-1 && t.Status.Active() && !t.Until.IsZero() {
				fmt.Fprintf(&g.out, " (for %s)", t.Until.Sub(g.now).Round(time.Second))
			}
			g.out.WriteString("\n")
		}
		g.known[t.ID] = *t
	}
	return o
}

// updates prints what is new in the history of each update.
func (g *stage) updates() {
	for r := range g.s.Records() {
		if r.Job == nil {
			continue
		}
		all := r.Job.Past
		if r.Job.Update != nil {
			all = append(slices.Clone(all), r.Job.Update)
		}
		n := 0
		say := func(format string, args ...any) {
			if n++; n > g.said[r.Job.Key] {
				fmt.Fprintf(&g.out, format+"\n", args...)
				g.said[r.Job.Key] = n
			}
		}
		for _, u := range all {
			for _, s := range u.Steps {
				by := ""
				if s.By != "" {
					by = "by " + s.By + " "
				}
				say("update of %s to revision %d: %s %s%s", r.Job.Key, u.Revision, s.Status, by, s.Message)
			}
		}
	}
}

// show prints all jobs, instances, tasks, and agents with failures.
func (g *stage) show() {
	for r := range g.s.Records() {
		switch {
		case r.Job != nil:
			fmt.Fprintf(&g.out, "%s revision %d, %d instances\n", r.Job.Key, r.Job.Revision, r.Job.Size)
			for _, u := range append(slices.Clone(r.Job.Past), r.Job.Update) {
				if u != nil {
					fmt.Fprintf(&g.out, "  %s to revision %d, %d of %d begun, %d in flight, %d failed\n", u.Status, u.Revision, u.Next, u.Touched, u.Flight, u.Failed)
					for _, f := range u.Failures {
						fmt.Fprintf(&g.out, "    instance %d, %s: %s\n", f.Instance, g.named(f.Task), f.Message)
					}
				}
			}
		case r.Instance != nil:
			i := r.Instance
			fmt.Fprintf(&g.out, "%s %s, task #%d", r.Slot, i.Wanted, g.known[i.Task].Number)
			if i.Failures+i.Short > 0 {
				fmt.Fprintf(&g.out, ", %d failures, %d short runs", i.Failures, i.Short)
			}
			if i.Avoid != "" {
				fmt.Fprintf(&g.out, ", avoids %s", i.Avoid)
			}
			g.out.WriteString("\n")
		case r.Task != nil:
			fmt.Fprintf(&g.out, "#%d %s %s %s\n", r.Task.Number, r.Task.Slot(), r.Task.Status, r.Task.Agent)
		case r.Agent != nil && r.Agent.Failures > 0:
			fmt.Fprintf(&g.out, "agent %s: %d strikes, %s", r.Agent.ID, r.Agent.Failures, g.named(r.Agent.Why))
			if r.Agent.Avoided.After(g.now) {
				fmt.Fprintf(&g.out, ", avoided for %s", r.Agent.Avoided.Sub(g.now))
			}
			g.out.WriteString("\n")
		}
	}
}

// id returns the id of the task with a number, such as #7. Any other text is returned as
// it is.
func (g *stage) id(name string) string {
	for id, t := range g.known {
		if fmt.Sprintf("#%d", t.Number) == name {
			return id
		}
	}
	return name
}

// named replaces the ids of tasks by their numbers.
func (g *stage) named(text string) string {
	for id, t := range g.known {
		text = strings.ReplaceAll(text, id, fmt.Sprintf("#%d", t.Number))
	}
	return text
}

func jobOf(key string, words []string) task.Job {
	j := task.DefaultJob()
	j.Role, j.Environment, j.Name = Key(key).Parts()
	j.Instances = number(words[0])
	j.Task.Resources = &task.Resources{CPU: float64(number(option(words, "cpu", "1"))), RAM: 1 << 30, Disk: 1 << 30}
	j.Service = slices.Contains(words, "service")
	tierOf(&j, words)
	j.MaxTaskFailures = number(option(words, "max", "1"))
	delay, err := task.ParseDuration(option(words, "delay", "0"))
	must(err)
	j.PartitionPolicy.Delay, j.PartitionPolicy.Reschedule = delay, !slices.Contains(words, "wait")
	scheduleOf(&j, words)
	j.SLA = slaOf(words)
	if slices.Contains(words, "readiness") {
		j.Task.Processes = []task.Process{{Name: "p", Checks: []task.Check{{Role: task.Readiness}}}}
	}
	if slices.Contains(words, "original") {
		j.PartitionPolicy.Keep = task.KeepOriginal
	}
	return j
}

// updateOf returns a service with an update config. watch is 0 unless it is given.
func updateOf(key string, words []string) task.Job {
	j := jobOf(key, append(words, "service"))
	has := func(word string) bool { return slices.Contains(words, word) }
	span := func(name, otherwise string) task.Duration {
		d, err := task.ParseDuration(option(words, name, otherwise))
		must(err)
		return d
	}
	j.Update = &task.UpdateConfig{
		BatchSize: number(option(words, "batch", "1")), BatchSizes: numbers(strings.Fields(option(words, "sizes", ""))),
		WaitForBatch: has("whole"), PauseAfterBatch: has("stop"),
		Canary: number(option(words, "canary", "0")), AutoPromote: has("promote"),
		Watch: span("watch", "0"), StartTimeout: span("start", "10m"), Pulse: span("pulse", "0"),
		MaxPerInstanceFailures: number(option(words, "tries", "0")), MaxFailures: number(option(words, "failures", "0")),
		Rollback: !has("stay"), Overlap: has("overlap"), SLAAware: has("aware"),
	}
	return j
}

func option(words []string, name, otherwise string) string {
	for _, w := range words {
		if value, ok := strings.CutPrefix(w, name+"="); ok {
			return value
		}
	}
	return otherwise
}

func numbers(words []string) []int {
	var all []int
	if len(words) > 0 && !strings.Contains(words[0], "=") {
		for n := range strings.SplitSeq(words[0], ",") {
			all = append(all, number(n))
		}
	}
	return all
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	must(err)
	return n
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
