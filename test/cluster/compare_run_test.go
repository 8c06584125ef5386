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

	"github.com/mesos/mesos-go/api/v1/lib/resources"
)

// This file is also compiled into the last release; see compare_test.go.

// The times of a scenario are fixed on the bubble's clock, so that it meets the same cron runs each time.
var (
	oldRevisionStart = time.Date(2000, 1, 1, 0, 0, 15, 0, time.UTC)
	deploymentStart  = time.Date(2000, 1, 1, 0, 2, 25, 0, time.UTC)

	// windowEnd ends the period in which downtime and neighbors are measured. It does not depend on how
	// long the deployment takes, or a faster one would have a smaller share of everything.
	windowEnd = deploymentStart.Add(5 * time.Minute)
)

// settleTime is how long a scenario continues after its command, for a late crash or a pending rollback.
const settleTime = time.Minute

// scenarioRun is a scenario in progress.
type scenarioRun struct {
	scenario
	*Cluster
	otherFramework string            // the URL of its scheduler
	jobFiles       map[string]string // paths, by the word that stands for them in a command
}

// play runs a scenario in a new cluster.
func (s scenario) play(t *testing.T) (result outcome) {
	Run(t, Config{Hosts: s.hosts, SlowRaft: true}, func(t *testing.T, c *Cluster) {
		r := &scenarioRun{scenario: s, Cluster: c}
		result = r.play()
	})
	return result
}

func (r *scenarioRun) play() outcome {
	if slices.ContainsFunc(r.neighbors, func(n neighbor) bool { return n.inOtherFramework }) {
		r.otherFramework = r.AddScheduler().URLs[0]
	}
	time.Sleep(time.Until(oldRevisionStart))
	if r.before != nil {
		r.Dewar("job", "create", r.writeRevision(r.before))
	}
	r.jobFiles = map[string]string{"FILE": r.writeRevision(&r.after)}
	if r.third != nil {
		r.jobFiles["THIRD"] = r.writeRevision(r.third)
	}

	var result outcome
	var lastCommandEnd time.Time
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(time.Until(deploymentStart))
		result.Status = r.deploy()
		result.Took = wholeSeconds(time.Since(deploymentStart))
		lastCommandEnd = time.Now()
	}()
	r.performInOrder()
	<-done
	if len(r.followUps) > 0 {
		result.LaterStatuses = r.performFollowUps()
		lastCommandEnd = time.Now()
	}
	time.Sleep(time.Until(lastCommandEnd.Add(settleTime)))
	time.Sleep(time.Until(windowEnd))

	r.mu.Lock()
	defer r.mu.Unlock()
	result.measureService(r.scenario, r.tasks)
	result.Misplaced = r.countMisplaced(r.tasks)
	for _, n := range r.neighbors {
		result.Neighbors = append(result.Neighbors, measureNeighbor(n, r.tasks))
	}
	return result
}

// writeRevision writes the job file of a revision, and returns its path.
func (r *scenarioRun) writeRevision(revision *webRevision) string {
	const job = "- {role: www, environment: prod, name: %s, %s}\n"
	content := fmt.Sprintf("jobs:\n"+job, "web", revision.jobFields())
	if r.hasDatabase {
		content += fmt.Sprintf(job, "db", databaseRevision.jobFields())
	}
	path := filepath.Join(r.Dir, revision.version+".yaml")
	r.must(os.WriteFile(path, []byte(content), 0o644))
	return path
}

// Documented exit statuses. The last release has their constants in another package.
const (
	exitConflict = 5
	exitCanaries = 6
	exitUsage    = 100
)

// runCommand runs the CLI, and returns its exit status.
func (r *scenarioRun) runCommand(command string) int {
	var args []string
	for word := range strings.FieldsSeq(command) {
		args = append(args, cmp.Or(r.jobFiles[word], word))
	}
	output, status := r.TryDewar(args...)
	if status == exitUsage {
		r.t.Errorf("the scenario is invalid:\n%s\n%s", r.scenario, output)
	}
	return status
}

// deploy runs the commands of the deployment, and returns the exit status of the last one.
func (r *scenarioRun) deploy() int {
	status := r.runCommand(r.command)
	isPaused := status == exitConflict || status == exitCanaries
	if isPaused && r.afterCanary != "" {
		time.Sleep(canaryPause)
		status = r.runCommand(r.afterCanary)
	}
	return status
}

// performInOrder creates and updates the neighbors, and performs the incidents, each at its time.
func (r *scenarioRun) performInOrder() {
	all := slices.Clone(r.incidents)
	for _, n := range r.neighbors {
		all = append(all, incident{at: n.at, action: "create " + n.name})
		if n.update != nil {
			all = append(all, incident{at: n.update.at, action: "update " + n.name})
		}
	}
	slices.SortStableFunc(all, func(a, b incident) int { return cmp.Compare(a.at, b.at) })
	for _, i := range all {
		time.Sleep(time.Until(deploymentStart.Add(i.at)))
		r.perform(i.action)
	}
}

// performFollowUps performs the follow-ups, and returns the exit statuses of those that are commands.
func (r *scenarioRun) performFollowUps() (statuses []int) {
	for _, action := range r.followUps {
		time.Sleep(followUpPause)
		if command, isCommand := strings.CutPrefix(action, "dewar "); isCommand {
			statuses = append(statuses, r.runCommand(command))
		} else {
			r.perform(action)
		}
	}
	return statuses
}

func (r *scenarioRun) perform(action string) {
	verb, argument, _ := strings.Cut(action, " ")
	number, _ := strconv.Atoi(argument) // for the verbs that have one
	switch verb {
	case "dewar": // it may be rejected, for example because the update is over
		r.runCommand(argument)
	case "create":
		r.createNeighbor(argument)
	case "update":
		r.Dewar("job", "update", r.JobFile(argument, r.findNeighbor(argument).update.jobFields()))
	case "add-host": // with that many CPUs
		r.addHostWith(float64(number))
	case "crash":
		r.Host(argument).Crash()
	case "partition":
		r.Host(argument).Partition()
	case "recover":
		r.Host(argument).Recover()
	case "break": // with a Defect after the host
		host, defect, _ := strings.Cut(argument, " ")
		r.Host(host).Break(Defect(defect))
	case "repair":
		r.Host(argument).Repair()
	case "failover":
		r.Nodes[0].Kill()
		r.Nodes[0].Start()
	case "restart-master":
		r.StartMaster()
	case "unready": // the old task of that instance
		r.Tasks(webKey)[number].SetUnready(true)
	case "exit": // likewise
		r.Tasks(webKey)[number].ExitProcess("web", 1)
	case "exit-last": // the task of the last instance
		tasks := r.Tasks(webKey)
		tasks[len(tasks)-1].ExitProcess("web", 1)
	case "exit-old": // the tasks of the first revision, if any are left
		for _, t := range r.Tasks(webKey) {
			if hasServerVersion(t, r.before.version) {
				t.ExitProcess("web", 1)
			}
		}
	case "outage":
		for _, t := range r.Tasks(webKey) {
			t.SetUnready(true)
		}
	case "db-unready", "db-ready": // that instance
		r.Tasks(databaseKey)[number].SetUnready(verb == "db-unready")
	case "maintain":
		r.activateIfEmpty(argument)
	case "crash-once":
		r.crashFirstNewServer()
	default:
		r.t.Fatalf("unknown action %q", action)
	}
}

// activateIfEmpty ends the drain of a host, unless a task of web has prevented its maintenance.
func (r *scenarioRun) activateIfEmpty(host string) {
	if !slices.ContainsFunc(r.Tasks(webKey), func(t *Task) bool { return t.Host.Name == host }) {
		r.Dewar("cluster", "activate", host)
	}
}

func (r *scenarioRun) findNeighbor(name string) neighbor {
	return r.neighbors[slices.IndexFunc(r.neighbors, func(n neighbor) bool { return n.name == name })]
}

func (r *scenarioRun) createNeighbor(name string) {
	n := r.findNeighbor(name)
	args := []string{"job", "create", r.JobFile(n.name, n.jobFields())}
	if n.inOtherFramework {
		args = append(args, "--scheduler", r.otherFramework)
	}
	r.Dewar(args...)
}

func (r *scenarioRun) addHostWith(cpus float64) {
	if cpus == hostCPUs {
		r.AddHost()
	} else {
		r.AddHost(resources.NewCPUs(cpus - hostCPUs).Resource)
	}
}

// crashFirstNewServer makes the first run of the new server exit just after its first check has passed.
func (r *scenarioRun) crashFirstNewServer() {
	const crashAge = 700 * time.Millisecond
	for time.Now().Before(windowEnd) {
		time.Sleep(crashAge / 2)
		r.mu.Lock()
		runs := r.serverRuns(r.tasks)
		r.mu.Unlock()
		if i := slices.IndexFunc(runs, func(run serverRun) bool { return run.isNew }); i >= 0 {
			time.Sleep(time.Until(runs[i].started.Add(crashAge)))
			runs[i].task.ExitProcess("web", 1)
			return
		}
	}
}
