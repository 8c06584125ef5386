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
	output          string               // of the last command
	spared          []*Task              // the scheduler must not stop them
	sent            func(request string) // receives the first line of each successful request of the CLI

	lastIntervention time.Time // when the last line began, other than a wait, an expectation or a promotion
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

// runHistory returns the first violation, or "", and the log.
func runHistory(t *testing.T, lines []string, sent func(string)) (failure string, log []string) {
	size := parseOptions(lines[0])
	config := Config{Nodes: size.number("nodes"), Hosts: size.number("hosts"), SnapshotEntries: size.number("snapshot"), SlowRaft: size["raft"] == "slow"}
	Run(t, config, func(t *testing.T, c *Cluster) {
		h := &history{Cluster: c, suspicions: map[string]*suspicion{}, hostChanged: map[*Host]time.Time{}, sent: sent}
		h.startObserver()
		for _, line := range lines[1:] {
			if h.failure == "" {
				h.run(line)
			}
		}
		for h.failure == "" && (len(h.heals) > 0 || !h.isSettled()) {
			h.wait(stepInterval)
		}
		h.wait(minTail)
		for end := time.Now(); h.failure == "" && h.suspectsSince(end); {
			h.wait(3 * stepInterval)
		}
		for _, j := range h.jobs {
			if h.failure != "" {
				status, _ := h.TryDewar("job", "status", j.Key)
				why, _ := h.TryDewar("job", "why", j.Key)
				h.Logf("%s%s", status, why)
			}
		}
		h.stopFollowing()
		failure, log = h.failure, c.Log()
	})
	return failure, log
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
	for h.failure == "" {
		next := h.takeDownHosts(h.lastStep.Add(stepInterval))
		for _, pending := range h.heals {
			next = slices.MinFunc([]time.Time{next, pending.at}, time.Time.Compare)
		}
		select {
		case <-done:
			return
		case <-h.arrived:
			h.handleEvents()
		case <-time.After(time.Until(next)):
			h.healDue()
			h.step()
		}
	}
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

func (h *history) run(line string) {
	line, lasts, _ := strings.Cut(line, " for ")
	words := strings.Fields(line)
	if words[0] == "wait" {
		h.wait(h.duration(words[1]))
		return
	}
	h.Logf("> %s", line)
	h.recordLine(words)
	if words[0] != "expect" && !slices.Contains(words, "promote") {
		h.lastIntervention = time.Now()
	}
	switch words[0] {
	case "isolate":
		h.isolateMaster(slices.Contains(words, "hosts"), h.duration(lasts))
	case "dewar":
		h.output, _ = h.runCommand(strings.TrimPrefix(line, "dewar "))
	case "expect":
		if want := strings.TrimPrefix(line, "expect "); !strings.Contains(h.output, want) {
			h.failf("the last command did not print %q", want)
		}
	case "spare":
		h.spare(jobKey(words[1]), words[2])
	case "advise":
		h.followAdvice(jobKey(words[1]))
	case "use":
		h.useOtherVolume(jobKey(words[1]))
	case "request":
		h.concurrently(func() { _ = h.Client.Do(h.t.Context(), words[1], words[2], []byte("{}"), nil) }) // it may be rejected
	case "coordinator":
		h.SetCoordinator(words[1] == "allows")
	case "hang", "exit", "lose-shim", "unready", "flap", "sick":
		h.injectIntoTasks(words[0], words[1])
	case "add-host":
		h.hostChanged[h.AddHost()] = time.Now()
	default:
		h.injectFault(words[0], words[1], words[2:], h.duration(cmp.Or(lasts, "0s")))
		if words[0] == "recover" {
			h.step() // it ends suspicions even if the next line breaks the host again
		}
	}
	h.lastLine = time.Now()
	h.wait(10 * time.Millisecond)
}

func (h *history) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	h.must(err)
	return d
}

func jobKey(name string) string { return "www/prod/" + name }

// runCommand runs the CLI. A job in the command line is replaced by the name of its file.
func (h *history) runCommand(line string) (output string, status int) {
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
	h.Logf("exit status %d: %s", status, strings.TrimSpace(output))
	if hasJob && strings.Contains(output, ".yaml:") && !strings.Contains(output, "warning") {
		h.failf("invalid job in the history: %s", output)
	}
	if status == 0 && args[1] == "update" && slices.Contains(args, "--wait") && strings.HasSuffix(args[len(args)-1], ".yaml") {
		h.checkWaitedForUpdate(jobKey(strings.TrimSuffix(filepath.Base(args[len(args)-1]), ".yaml")), start)
	}
	return output, status
}

// spare forbids the scheduler to stop the oldest or the newest running task of a job's first instance.
func (h *history) spare(key, which string) {
	tasks := h.alive(key, 0)
	if which == "newest" {
		slices.Reverse(tasks)
	}
	h.spared = append(h.spared, tasks[0])
}

// useOtherVolume selects an unused volume of a job, or else any.
func (h *history) useOtherVolume(key string) {
	h.step()
	id := "none"
	for _, v := range h.volumes {
		if v.Job == key && (id == "none" || v.State == v1.VolumeUnused) {
			id = v.ID
		}
	}
	h.runCommand("volume use --yes " + id)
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
