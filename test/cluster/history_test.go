package cluster

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// history runs the lines of a history, and checks the cluster at every step. testdata/README.md
// describes the lines.
type history struct {
	*Cluster
	observer
	partitions
	expectations
	failure string // the first violation

	suspicions      map[string]*suspicion
	heals           []heal
	unsettledUntil  time.Time           // the scheduler and the master may not have recovered before this
	leaderlessUntil time.Time           // no node may have the current state before this; at most unsettledUntil
	hostChanged     map[*Host]time.Time // by the end of its last fault
	lossyUntil      time.Time           // until then, messages between scheduler and master may be lost or late
	duplicatesUntil time.Time           // until then, the master may get a launch twice, and report the second as dropped
	nodeFaultUntil  time.Time           // the end of the last temporary fault of a node
	masterStarted   time.Time           // after its last outage
	outageEnded     time.Time           // when the master or the only node last started
	backup          backup              // the latest
	restoring       bool
	masterRestarted bool
	nodeEmptied     bool
	lastLine        time.Time            // when a user or a fault last interfered
	command         string               // the last one
	sent            func(request string) // see historyOptions

	lastIntervention time.Time // when the last line began, other than a wait, an expectation, a query or a promotion
}

// suspicion is a state that is a violation if it lasts.
type suspicion struct {
	since   time.Time
	renewed bool
}

type heal struct {
	at time.Time
	fn func()
}

const (
	// stepInterval is the longest time between two steps. It is no multiple of any period in the cluster.
	stepInterval = 9973 * time.Millisecond

	// After its last line and the last heal, a history runs for minTail, and then until the suspicions of that time are resolved.
	minTail = 2 * time.Minute

	// recoveryTime covers three missed heartbeats of the master, and the scheduler's backoff.
	recoveryTime = time.Minute

	// failoverTime covers an election with SlowRaft, and the new leader's reconciliation.
	failoverTime = 30 * time.Second

	// handoverTime covers three missed heartbeats of the master, the leader's probes, and a failover.
	handoverTime = 2 * time.Minute
)

// historyOptions say how to run a history.
type historyOptions struct {
	// generated allows any line to fail, because the generator does not know the state of the cluster.
	generated bool

	// sent, unless it is nil, receives the first line of each successful request of the CLI.
	sent func(request string)
}

// historyResult is the result of one run of a history.
type historyResult struct {
	failure string   // the first violation, or ""
	lines   []string // the history, with failurePrefix before each generated line that has failed
	log     []string
}

// runHistory runs a history in a new cluster.
func runHistory(t *testing.T, lines []string, opts historyOptions) historyResult {
	result := historyResult{lines: slices.Clone(lines)}
	size := parseOptions(lines[0])
	config := Config{Nodes: size.number("nodes"), Hosts: size.number("hosts"), SnapshotEntries: size.number("snapshot"), SlowRaft: size["raft"] == "slow"}
	Run(t, config, func(t *testing.T, c *Cluster) {
		h := &history{Cluster: c, suspicions: map[string]*suspicion{}, hostChanged: map[*Host]time.Time{}, sent: opts.sent}
		h.startObserver()
		for i := 1; i < len(lines) && h.failure == ""; i++ {
			line, mustFail := strings.CutPrefix(lines[i], failurePrefix)
			switch err := h.run(line); {
			case err != nil && opts.generated:
				result.lines[i] = failurePrefix + line
			case err != nil && !mustFail:
				h.failf("%s: %v", line, err)
			case err == nil && mustFail:
				h.failf("%s: succeeded, but must fail", line)
			}
		}
		for h.failure == "" && (len(h.heals) > 0 || !h.isSettled()) {
			h.wait(stepInterval)
		}
		h.wait(minTail)
		for end := time.Now(); h.failure == "" && h.suspectsSince(end); {
			h.wait(3 * stepInterval)
		}
		h.checkForbidden()
		for _, j := range h.jobs {
			if h.failure != "" {
				status, _ := h.TryDewar("job", "status", j.Key)
				why, _ := h.TryDewar("job", "why", j.Key)
				h.Logf("%s%s", status, why)
			}
		}
		h.stopFollowing()
		result.failure = h.failure
		result.log = c.Log()
	})
	return result
}

func (h *history) failf(format string, args ...any) {
	if h.failure == "" {
		h.failure = time.Now().UTC().Format(time.TimeOnly) + " " + fmt.Sprintf(format, args...)
	}
}

// suspect reports a violation if it is called with the same message in every step for a period.
func (h *history) suspect(period time.Duration, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	s := cmp.Or(h.suspicions[message], &suspicion{since: time.Now()})
	s.renewed = true
	h.suspicions[message] = s
	if time.Since(s.since) >= period {
		h.failf(format+" (for %v)", append(args, period)...)
	}
}

func (h *history) suspectsSince(at time.Time) bool {
	for _, s := range h.suspicions {
		if !s.since.After(at) {
			return true
		}
	}
	return false
}

// expectsLeader reports whether a leader must respond with the current state. That excludes only an
// election ("A follower starts an election after one silent second"), the loss of the majority ("Three
// nodes tolerate the loss of one") and a restore ("A restore replaces the state on all nodes"); see
// high-availability.md.
func (h *history) expectsLeader() bool { return !time.Now().Before(h.leaderlessUntil) }

// isSettled reports whether the leader must also be in contact with the master. Only then can it start or
// stop a task, or learn of a change: "Without a leader or a Mesos master, statuses are not updated and lost
// instances are not replaced" (high-availability.md).
func (h *history) isSettled() bool { return !time.Now().Before(h.unsettledUntil) }

// isSteady reports whether a host has been reachable and free of faults for a period.
func (h *history) isSteady(host *Host, period time.Duration) bool {
	return host != nil && host.isReachable() && time.Since(h.hostChanged[host]) >= period
}

func (h *history) wait(d time.Duration) {
	done := make(chan struct{})
	defer time.AfterFunc(d, func() { close(done) }).Stop()
	h.stepUntil(done)
	if d >= time.Minute && h.failure == "" {
		h.checkOtherViews()
	}
}

// stepUntil observes and checks the cluster until done is closed or a check fails.
func (h *history) stepUntil(done <-chan struct{}) {
	for h.failure == "" && h.advance(done) {
	}
}

// advance waits for the next events or the next step, and checks the cluster. It returns false if done
// is closed first.
func (h *history) advance(done <-chan struct{}) bool {
	next := h.takeDownHosts(h.lastStep.Add(stepInterval))
	for _, pending := range h.heals {
		next = slices.MinFunc([]time.Time{next, pending.at}, time.Time.Compare)
	}
	select {
	case <-done:
		return false
	case <-h.arrived:
		h.handleEvents()
	case <-time.After(time.Until(next)):
		h.healDue()
		h.step()
	}
	return true
}

func (h *history) healDue() {
	pending := h.heals
	h.heals = nil
	for _, p := range pending {
		if time.Now().Before(p.at) {
			h.heals = append(h.heals, p)
		} else {
			p.fn()
		}
	}
}

// concurrently calls fn, which may take time, while the checks continue.
func (h *history) concurrently(fn func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		fn()
	}()
	h.stepUntil(done)
	<-done
}

// run runs a line. It returns an error if a command fails, a fault has no target, or an expectation
// is not met. A violation of a check is reported with failf instead.
func (h *history) run(line string) error {
	verb, rest, _ := strings.Cut(line, " ")
	if verb == "wait" {
		h.wait(h.duration(rest))
		return nil
	}
	h.Logf("> %s", line)
	switch {
	case verb == "await":
		return h.await(parseAwait(rest))
	case verb == "never":
		h.forbid(rest)
		return nil
	case verb == "expect":
		return h.expectOutput(rest)
	case verb == "spare":
		name, which, _ := strings.Cut(rest, " ")
		return h.spare(jobKey(name), which)
	case isQuery(line): // it must not excuse the scheduler from any check
		return h.runCommand(rest)
	}
	h.awaitFrom = len(h.Log())
	err := h.intervene(line)
	h.lastLine = time.Now()
	h.wait(10 * time.Millisecond)
	return err
}

// queries are the commands of histories that change nothing.
var queries = []string{
	"cluster status", "cron history", "job history", "job revisions", "job status", "job why",
	"quota get", "update list", "update status", "volume list",
}

func isQuery(line string) bool {
	return slices.ContainsFunc(queries, func(query string) bool { return strings.HasPrefix(line, "dewar "+query) })
}

// intervene runs a line with a command or a fault.
func (h *history) intervene(line string) (err error) {
	line, lasts, _ := strings.Cut(line, " for ")
	words := strings.Fields(line)
	h.recordLine(words)
	if !slices.Contains(words, "promote") {
		h.lastIntervention = time.Now()
	}
	switch words[0] {
	case "isolate":
		h.isolateMaster(slices.Contains(words, "hosts"), h.duration(lasts))
	case "dewar":
		err = h.runCommand(strings.TrimPrefix(line, "dewar "))
	case "advise":
		err = h.followAdvice(jobKey(words[1]))
	case "use":
		err = h.useOtherVolume(jobKey(words[1]))
	case "request":
		h.concurrently(func() { err = h.Client.Do(h.t.Context(), words[1], words[2], []byte("{}"), nil) })
	case "coordinator":
		h.SetCoordinator(words[1] == "allows")
	case "hang", "exit", "lose-shim", "unready", "flap", "sick":
		err = h.injectIntoTasks(words[0], words[1])
	case "add-host":
		h.hostChanged[h.AddHost()] = time.Now()
	default:
		err = h.injectFault(words[0], words[1], words[2:], h.duration(cmp.Or(lasts, "0s")))
		if words[0] == "recover" {
			h.step() // it ends suspicions even if the next line breaks the host again
		}
	}
	return err
}

func (h *history) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	h.must(err)
	return d
}

func jobKey(name string) string { return "www/prod/" + name }

// runCommand runs the CLI, and returns an error with its output unless the exit status is 0. A job in
// the command line is replaced by the name of its file.
func (h *history) runCommand(line string) error {
	h.command = line
	line, job, hasJob := strings.Cut(line, " {")
	args := strings.Fields(strings.ReplaceAll(line, "BACKUP", filepath.Join(h.Dir, "backup")))
	if hasJob {
		name, instances, partial := strings.Cut(args[len(args)-1], "/")
		end := strings.LastIndex(job, "}")
		args[len(args)-1] = h.JobFile(name, strings.TrimPrefix(job[:end]+", ", ", ")+expandTask(job[end+1:]))
		if partial {
			args = append(args, jobKey(name)+"/"+instances)
		}
	}
	var output string
	var status int
	start := time.Now()
	switch {
	case args[1] == "backup":
		os.Remove(args[2])
		defer func() { h.recordBackup(start, status == 0) }()
	case args[1] == "restore" && !h.backup.at.IsZero():
		h.restored = true
		h.restoring = true
		defer h.wait(2 * time.Second) // until the events are followed again
		defer h.excuseLeader(recoveryTime)
	}
	h.concurrently(func() { output, status = h.TryDewar(args...) })
	h.output = output
	h.Logf("exit status %d: %s", status, strings.TrimSpace(output))
	if hasJob && strings.Contains(output, ".yaml:") && !strings.Contains(output, "warning") {
		h.failf("invalid job in the history: %s", output)
	}
	if status == 0 && args[1] == "update" && slices.Contains(args, "--wait") && strings.HasSuffix(args[len(args)-1], ".yaml") {
		h.checkWaitedForUpdate(jobKey(strings.TrimSuffix(filepath.Base(args[len(args)-1]), ".yaml")), start)
	}
	if status != 0 {
		return fmt.Errorf("exit status %d: %s", status, strings.TrimSpace(output))
	}
	return nil
}

// useOtherVolume selects an unused volume of a job, or else any.
func (h *history) useOtherVolume(key string) error {
	h.step()
	id := "none"
	for _, v := range h.volumes {
		if v.Job == key && (id == "none" || v.State == v1.VolumeUnused) {
			id = v.ID
		}
	}
	return h.runCommand("volume use --yes " + id)
}

// options are the words NAME=VALUE of a line.
type options map[string]string

func parseOptions(line string) options {
	o := options{}
	for word := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(word, "=")
		o[name] = value
	}
	return o
}

func (o options) number(name string) int {
	n, _ := strconv.Atoi(o[name])
	return n
}

// expandTask returns the task field that the words after a job describe.
func expandTask(words string) string {
	o := parseOptions(words)
	fields := fmt.Sprintf("resources: {cpu: %s, ram: 64MB, disk: 64MB}, finalization_wait: 3m", cmp.Or(o["cpu"], "1"))
	if o["port"] != "" {
		fields += fmt.Sprintf(", ports: {db: %s}", o["port"])
	}
	if o["storage"] != "" {
		fields += fmt.Sprintf(", storage: [{name: data, size: %s}]", o["storage"])
	}
	web := fmt.Sprintf(`name: web, cmdline: "serve {{thermos.ports[http]}}%s"`, words)
	if o["stop"] != "" {
		web += ", stop_timeout: 2m"
	}
	if o["restart"] != "no" {
		web += ", restart: always"
	}
	if o["checks"] != "no" {
		web += ", checks: [{role: liveness, interval: 5s, http: {port: http, path: /}}, {role: readiness, interval: 5s, http: {port: http, path: /ready}}]"
	}
	if o["sidecar"] != "" {
		web += fmt.Sprintf(`}, {name: sidecar, restart: always, cmdline: "ship exit=%s"`, o["sidecar"])
	}
	return fmt.Sprintf("task: {%s, processes: [{%s}]}", fields, web)
}

func (h *history) unsettle(d time.Duration) {
	h.unsettledUntil = later(h.unsettledUntil, time.Now().Add(d))
}

func (h *history) excuseLeader(d time.Duration) {
	h.leaderlessUntil = later(h.leaderlessUntil, time.Now().Add(d))
	h.unsettle(d)
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
