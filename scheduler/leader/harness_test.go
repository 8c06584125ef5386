package leader

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// harness runs transcript commands and records their results as text.
type harness struct {
	s            fsm.State
	l            *Leader
	pacer        *Leader // see pace
	now          time.Time
	out          strings.Builder
	known        map[string]fsm.Task // each task as it was last printed
	printedSteps map[fsm.Key]int     // by job, the number of steps and failures of its updates that were printed
	printedRuns  map[string]bool     // cron runs that were already printed

	coordinatorRequests []CoordinatorRequest // outstanding coordinator requests

	restored    bool        // see the command
	fixedFormat bool        // ignore the format command, and drop what the store would not log
	log         []fsm.Event // the applied events
	decided     []fsm.Event // the Events of all decisions
}

var testStart = time.Date(2026, 1, 1, 8, 0, 0, 0, time.UTC)

func newHarness() *harness {
	return &harness{s: fsm.State{Format: fsm.Format}, now: testStart, known: map[string]fsm.Task{}, printedSteps: map[fsm.Key]int{}, printedRuns: map[string]bool{}}
}

// command runs one of the commands in testdata/README.md, and advances paced updates and restarts.
func (h *harness) command(line string) {
	h.execute(line)
	if !strings.HasPrefix(line, "wait ") {
		h.pace()
	}
}

func (h *harness) execute(line string) {
	line, user, _ := strings.Cut(line, " by ")
	language.MustParse(line)
	words := strings.Fields(line)
	verb, subject, rest := words[0], "", []string(nil)
	if len(words) > 1 {
		subject, rest = words[1], words[2:]
	}
	e := fsm.Event{By: user}
	switch verb {
	case "wait":
		d, err := time.ParseDuration(subject)
		must(err)
		h.now = h.now.Add(d)
		return
	case "after":
		d, err := time.ParseDuration(subject)
		must(err)
		h.now = h.now.Add(d)
		e.Woken = &fsm.Woken{}
	case "next-deadline":
		h.now, _ = h.s.Due()
		e.Woken = &fsm.Woken{}
	case "show":
		h.show()
		return
	case "start":
		h.startAll()
		return
	case "state":
		h.showHealth(fsm.Key(subject))
		return
	case "format":
		if !h.fixedFormat {
			h.s.Format = parseInt(subject)
		}
		return
	case "health":
		e.Reported = h.healthReport(subject, rest)
		e.Reported.ShimLost = ForLog(&h.s, *e.Reported).ShimLost
	case "killing":
		e.Reported = &fsm.Reported{Task: h.taskID(subject), Status: fsm.TaskStarting, Agent: "a1", Killing: true}
	case "lead":
		h.l = New(&h.s, place.Config{Seed: 1})
		h.l.Subscribed(h.now)
		clear(h.l.reconciler.unreported) // the master confirms every task at once
		h.l.caughtUp = time.Time{}       // a transcript has no status updates in flight
		return
	case "revisions":
		job := h.s.Jobs[fsm.Key(subject)]
		for _, revision := range slices.Sorted(maps.Keys(job.Configs)) {
			fmt.Fprintf(&h.out, "%d %s\n", revision, h.s.RevisionResult(job, revision))
		}
		return
	case "moved":
		e.Moved = &fsm.Moved{Task: h.taskID(subject)}
	case "restored":
		h.restored = true
		return
	case "upgrade":
		e.Upgraded = &fsm.Upgraded{Format: parseInt(subject)}
	case "volume":
		e.VolumeSeen = volumeOf(subject, rest[0])
	case "disconnect":
		h.l.Disconnected()
		return
	case "offer":
		h.l.Offer(h.now, offerOf(subject, rest))
		return
	case "agent-lost":
		h.l.AgentLost(h.now, subject)
		return
	case "agents":
		h.printAgents()
		return
	case "decide":
		h.decide()
		return
	case "coordinator-allows", "coordinator-denies":
		h.coordinatorResponse(strings.Join(words[1:], " "))
		return
	case "wait-causes":
		h.held(fsm.Key(subject))
		return
	case "maintenance":
		h.announce(subject, rest)
		return
	case "rescind-inverse":
		h.l.RescindInverse(h.now, subject)
		return
	case "create":
		e.Created = &fsm.Created{Job: jobOf(subject, rest)}
	case "scale":
		e.Scaled = &fsm.Scaled{Job: fsm.Key(subject), Instances: parseInt(rest[0])}
	case "quota":
		e.QuotaSet = &fsm.QuotaSet{Role: subject, Quota: quotaOf(rest)}
	case "restart":
		e.Restarted = &fsm.Restarted{Job: fsm.Key(subject), Instances: parseInts(rest), AtOnce: parseInt(option(rest, "at_once", "0"))}
		e.Restarted.FollowsHealth = h.s.Format >= fsm.PacedFormat && !slices.Contains(rest, "unpaced")
	case "cancel":
		e.RestartCanceled = &fsm.RestartCanceled{Job: fsm.Key(subject)}
	case "kill":
		e.Killed = &fsm.Killed{Job: fsm.Key(subject), Instances: parseInts(rest), Now: slices.Contains(rest, "now"), DeleteWhenExpired: slices.Contains(rest, "expire")}
	case "update":
		e.Updated = &fsm.Updated{Job: updateOf(subject, rest), Instances: parseInts(strings.Fields(option(rest, "only", "")))}
	case "pause", "resume", "abort", "rollback", "pulse":
		e.UpdateControlled = &fsm.UpdateControlled{Job: fsm.Key(subject), Action: fsm.Action(verb), Force: slices.Contains(rest, "force")}
	case "cron":
		e.CronControlled = &fsm.CronControlled{Job: fsm.Key(rest[0]), Action: fsm.CronAction(subject)}
	case "drain":
		e.Drained = h.drained(subject, rest)
	case "activate":
		e.Activated = &fsm.Activated{Hosts: strings.Split(subject, ",")}
	case "assign":
		e.Assigned = &fsm.Assigned{Task: h.taskID(subject), Agent: rest[0]}
		h.attachVolumes(e.Assigned)
	default:
		r := fsm.Reported{Task: h.taskID(subject), Status: fsm.Status(strings.ToUpper(verb)), Agent: "a1"}
		if verb == "unreachable" {
			r.Status = fsm.TaskPartitioned
		}
		if verb == "ready" || verb == "unready" {
			r.Status, r.Ready = fsm.TaskRunning, new(verb == "ready")
		}
		if r.HostFault = len(rest) > 0 && rest[0] == "host-fault"; r.HostFault {
			rest = rest[1:]
		}
		if len(rest) > 0 && strings.HasPrefix(rest[0], "REASON_") {
			r.Reason, rest = rest[0], rest[1:]
		}
		if h.l != nil {
			h.l.detectAgentDrain(h.now, r)
		}
		r.ShimLost = ForLog(&h.s, r).ShimLost
		r.Message = strings.Join(rest, " ")
		e.Reported = &r
	}
	h.apply(e)
}

// applyTo applies an event as the store does. The leader may be nil.
func applyTo(s *fsm.State, l *Leader, e fsm.Event) fsm.Outcome {
	o := s.Apply(e)
	if l != nil {
		l.Observe(&o.Delta)
	}
	return o
}

func (h *harness) apply(e fsm.Event) fsm.Outcome {
	e.At = h.now
	if h.fixedFormat && e.Reported != nil {
		e.Reported = new(ForLog(&h.s, *e.Reported))
	}
	if h.fixedFormat && (e.Upgraded != nil || e.Needs() > h.s.Format) {
		return fsm.Outcome{Rejection: &fsm.RejectedError{Kind: fsm.Conflict, Message: "older nodes cannot read the event"}}
	}
	h.log = append(h.log, e)
	o := applyTo(&h.s, cmp.Or(h.l, h.pacer), e)
	awaitsReport := e.Woken != nil && slices.ContainsFunc(slices.Collect(maps.Values(h.s.Tasks)), func(t *fsm.Task) bool { return t.AwaitsReport })
	switch {
	case o.Rejection != nil:
		fmt.Fprintf(&h.out, "refused, %s: %s\n", o.Rejection.Kind, o.Rejection)
	case o.Duplicate:
		h.out.WriteString("had come before\n")
	case o.Delta.Unwanted.Task != "":
		fmt.Fprintf(&h.out, "kill %s\n", o.Delta.Unwanted.Task)
	case e.UpdateAdvanced != nil, awaitsReport:
	case e.RestartAdvanced != nil:
		if e.RestartAdvanced.End && e.RestartAdvanced.Failure == "" {
			defer h.out.WriteString("restart complete\n")
		}
	case len(o.Tasks) == 0 && !slices.ContainsFunc(o.Changes, func(c fsm.Change) bool { return c.About == fsm.AboutRestart }) && (e.Woken == nil || !e.Woken.Resumed): // each session begins with that one
		h.out.WriteString("nothing\n")
	}
	if o.Unproven {
		h.out.WriteString("unproven\n")
	}
	h.printRestartChanges(o.Changes)
	defer h.printUpdates()
	defer h.printCronRuns()
	for _, t := range o.Tasks {
		for i := len(h.known[t.ID].Events); i < len(t.Events); i++ {
			step := t.Events[i]
			fmt.Fprintf(&h.out, "#%d %s %s", t.Number, t.Slot(), step.Status)
			if step.Status == fsm.TaskAssigned {
				fmt.Fprintf(&h.out, " %s", t.Agent)
			}
			if step.Message != "" {
				fmt.Fprintf(&h.out, ": %s", h.replaceTaskIDs(decoded(step.Message)))
			}
			if i == len(t.Events)-1 && t.Status.Active() && !t.Until.IsZero() {
				fmt.Fprintf(&h.out, " (for %s)", t.Until.Sub(h.now).Round(time.Second))
			}
			h.out.WriteString("\n")
		}
		h.known[t.ID] = *t
	}
	return o
}

// printUpdates prints what is new in the history of each update.
func (h *harness) printUpdates() {
	for r := range h.s.Records() {
		if r.Job == nil {
			continue
		}
		all := r.Job.RecentUpdates
		if r.Job.Update != nil {
			all = append(slices.Clone(all), r.Job.Update)
		}
		n := 0
		printOnce := func(format string, args ...any) {
			if n++; n > h.printedSteps[r.Job.Key] {
				fmt.Fprintf(&h.out, format+"\n", args...)
				h.printedSteps[r.Job.Key] = n
			}
		}
		for _, u := range all {
			for _, s := range u.Steps {
				by := ""
				if s.By != "" {
					by = "by " + s.By + " "
				}
				printOnce("update of %s to revision %d: %s %s%s", r.Job.Key, u.Revision, s.Status, by, decoded(s.Message))
			}
		}
	}
}

// show prints all jobs, instances, tasks, and agents with failures.
func (h *harness) show() {
	for r := range h.s.Records() {
		switch {
		case r.Job != nil:
			fmt.Fprintf(&h.out, "%s revision %d, %d instances\n", r.Job.Key, r.Job.Revision, r.Job.Size)
			for _, u := range append(slices.Clone(r.Job.RecentUpdates), r.Job.Update) {
				if u != nil {
					fmt.Fprintf(&h.out, "  %s to revision %d, %d of %d begun, %d in flight, %d failed\n", u.Status, u.Revision, u.Next, u.Touched, u.InFlight, u.Failed)
					if len(u.Skipped) > 0 {
						fmt.Fprintf(&h.out, "    skipped: %v\n", u.Skipped)
					}
					for _, f := range u.Failures {
						fmt.Fprintf(&h.out, "    instance %d, %s: %s\n", f.Instance, h.replaceTaskIDs(f.Task), f.Message)
					}
				}
			}
		case r.Instance != nil:
			i := r.Instance
			fmt.Fprintf(&h.out, "%s %s, task #%d", r.Slot, i.Wanted, h.known[i.Task].Number)
			if i.Failures+i.ShortRuns > 0 {
				fmt.Fprintf(&h.out, ", %d failures, %d short runs", i.Failures, i.ShortRuns)
			}
			if i.Avoid != "" {
				fmt.Fprintf(&h.out, ", avoids %s", i.Avoid)
			}
			h.out.WriteString("\n")
		case r.Task != nil:
			fmt.Fprintf(&h.out, "#%d %s %s %s\n", r.Task.Number, r.Task.Slot(), r.Task.Status, r.Task.Agent)
		case r.Agent != nil && r.Agent.Failures > 0:
			fmt.Fprintf(&h.out, "agent %s: %d strikes, %s", r.Agent.ID, r.Agent.Failures, h.replaceTaskIDs(r.Agent.Why))
			if r.Agent.Avoided.After(h.now) {
				fmt.Fprintf(&h.out, ", avoided for %s", r.Agent.Avoided.Sub(h.now))
			}
			h.out.WriteString("\n")
		}
	}
}

// taskID returns the id of the task with a number, such as #7. Any other text is returned as
// it is.
func (h *harness) taskID(name string) string {
	for id := range h.known {
		if h.taskName(id) == name {
			return id
		}
	}
	return name
}

// taskName returns the current number of a known task, such as #7.
func (h *harness) taskName(id string) string {
	number := h.known[id].Number
	if t := h.s.Tasks[id]; t != nil { // see newOldTask
		number = t.Number
	}
	return fmt.Sprintf("#%d", number)
}

// replaceTaskIDs replaces the ids of tasks by their numbers.
func (h *harness) replaceTaskIDs(text string) string {
	for id := range h.known {
		text = strings.ReplaceAll(text, id, h.taskName(id))
	}
	return text
}

func jobOf(key string, words []string) task.Job {
	j := task.DefaultJob()
	j.Role, j.Environment, j.Name = fsm.Key(key).Parts()
	j.Instances = parseInt(words[0])
	j.Task.Resources = &task.Resources{CPU: float64(parseInt(option(words, "cpu", "1"))), RAM: 1 << 30, Disk: 1 << 30}
	j.Service = slices.Contains(words, "service")
	tierOf(&j, words)
	j.MaxTaskFailures = parseInt(option(words, "max_task_failures", "1"))
	delay, err := task.ParseDuration(option(words, "delay", "0"))
	must(err)
	j.PartitionPolicy.Delay, j.PartitionPolicy.Reschedule = delay, !slices.Contains(words, "reschedule=false")
	scheduleOf(&j, words)
	j.SLA = slaOf(words)
	restartOptionsOf(&j, words)
	if slices.Contains(words, "readiness") {
		j.Task.Processes = processWithCheck(task.Readiness)
	}
	if slices.Contains(words, "check") {
		j.Task.Processes = processWithCheck(task.Liveness)
	}
	if slices.Contains(words, "keep=original") {
		j.PartitionPolicy.Keep = task.KeepOriginal
	}
	return j
}

// updateOf returns a service with an update config. watch is 0 unless it is given.
func updateOf(key string, words []string) task.Job {
	j := jobOf(key, append(words, "service"))
	has := func(word string) bool { return slices.Contains(words, word) }
	duration := func(name, fallback string) task.Duration {
		d, err := task.ParseDuration(option(words, name, fallback))
		must(err)
		return d
	}
	j.Update = &task.UpdateConfig{
		BatchSize:              parseInt(option(words, "batch", "1")),
		BatchSizes:             parseInts(strings.Fields(option(words, "sizes", ""))),
		WaitForBatch:           has("wait_for_batch_completion"),
		PauseAfterBatch:        has("autopause_after_batch"),
		Canary:                 parseInt(option(words, "canary", "0")),
		AutoPromote:            has("auto_promote"),
		Watch:                  duration("watch", "0"),
		StartTimeout:           duration("start_timeout", "10m"),
		Pulse:                  duration("pulse", "0"),
		MaxPerInstanceFailures: parseInt(option(words, "max_per_instance_failures", "0")),
		MaxFailures:            parseInt(option(words, "max_failures", "0")),
		Rollback:               !has("rollback_on_failure=false"),
		Overlap:                has("overlap"),
		SLAAware:               has("sla_aware"),
	}
	return j
}

func option(words []string, name, fallback string) string {
	for _, w := range words {
		if value, ok := strings.CutPrefix(w, name+"="); ok {
			return value
		}
	}
	return fallback
}

// parseInts returns the numbers in the words that are lists, such as 0,2.
func parseInts(words []string) []int {
	var all []int
	for _, word := range words {
		if !unicode.IsDigit(rune(word[0])) {
			continue
		}
		for n := range strings.SplitSeq(word, ",") {
			all = append(all, parseInt(n))
		}
	}
	return all
}

func parseInt(text string) int {
	n, err := strconv.Atoi(text)
	must(err)
	return n
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func processWithCheck(role task.Role) []task.Process {
	process, check := task.DefaultProcess(), task.DefaultCheck()
	check.Role = role
	process.Name, process.Checks = "p", []task.Check{check}
	return []task.Process{process}
}
