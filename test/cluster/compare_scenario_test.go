package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file is also compiled into the last release; see compare_test.go.

// scenario is one deployment of the service www/prod/web, and what happens around it.
type scenario struct {
	hosts int // with hostCPUs each

	// before is the healthy revision that runs at first, or nil in a first deployment.
	before *webRevision
	after  webRevision

	// third is a further revision for the follow-ups, or nil. THIRD stands for its job file.
	third *webRevision

	// hasDatabase adds the service www/prod/db, which never changes, to each job file.
	hasDatabase bool

	command string // deploys after; FILE stands for its job file

	// afterCanary is the command that follows, canaryPause later, if the update pauses after its canary.
	afterCanary string

	// followUps are actions (see scenarioRun.perform) that follow the deployment and all incidents, each
	// followUpPause after the end of the previous one.
	followUps []string

	// intended is the version that should serve in the end. Without follow-ups, it is that of after.
	intended string

	incidents []incident
	neighbors []neighbor
}

const (
	hostCPUs      = 4
	webKey        = "www/prod/web"
	databaseKey   = "www/prod/db"
	canaryPause   = 100 * time.Second
	followUpPause = 25 * time.Second
)

// webRevision is a configuration of the service. Its process "web" is the server.
type webRevision struct {
	version   string // "v1", "v2" or "v3"
	instances string // a number, or "all"
	cpu       float64
	ram       string // default 64MB

	step       string // how long a step before the server takes; "" if there is none
	behavior   string // of the server, in the words of doc.go
	interval   string // of the server's readiness check; "" if it has none
	restarts   bool   // the server is restarted within its task
	hasStorage bool

	watch    string
	overlap  bool
	settings []string // further fields of update_config
	fields   []string // further fields of the job
}

// databaseRevision is the configuration of www/prod/db.
var databaseRevision = webRevision{version: "v1", instances: "2", cpu: 0.1, interval: "5s", watch: "0"}

// jobFields returns the revision as the argument of Cluster.JobFile.
func (r *webRevision) jobFields() string {
	server := []string{"name: web", fmt.Sprintf("cmdline: 'serve {{ports.http}} %s %s'", r.version, r.behavior)}
	if r.restarts {
		server = append(server, "restart: always")
	}
	if r.interval != "" {
		server = append(server, "check: {role: readiness, interval: "+r.interval+", tcp: {port: http}}")
	}
	var processes []string
	if r.step != "" {
		processes = append(processes, "{name: migrate, cmdline: 'migrate status=0 exit="+r.step+"'}")
		server = append(server, "after: [migrate]")
	}
	processes = append(processes, flowMap(server))

	taskFields := []string{resourcesField(r.cpu, r.ram), "processes: [" + strings.Join(processes, ", ") + "]"}
	if r.hasStorage {
		taskFields = append(taskFields, "storage: [{name: data, size: 64MB}]")
	}
	settings := append([]string{"start_timeout: 1m", "watch: " + r.watch}, r.settings...)
	if r.overlap {
		settings = append(settings, "overlap: true")
	}
	fields := slices.Concat(
		[]string{"service: true", "instances: " + r.instances},
		r.fields,
		[]string{"update_config: " + flowMap(settings), "task: " + flowMap(taskFields)},
	)
	return strings.Join(fields, ", ")
}

func flowMap(fields []string) string { return "{" + strings.Join(fields, ", ") + "}" }

func resourcesField(cpu float64, ram string) string {
	return fmt.Sprintf("resources: {cpu: %g, ram: %s, disk: 64MB}", cpu, cmp.Or(ram, "64MB"))
}

// incident is something that a host, a process or an operator does.
type incident struct {
	at     time.Duration // since the start of the deployment; it may be negative
	action string        // see scenarioRun.perform
}

// neighbor is another job, with one process. Its name is its kind, so a scenario has at most one of each.
type neighbor struct {
	at       time.Duration // when it is created, like incident.at
	name     string
	fields   string // of the job, apart from its task
	cpu      float64
	behavior string

	inOtherFramework bool

	// update is the configuration to which the job is updated at update.at, or nil.
	update *neighbor
}

func (n *neighbor) jobFields() string {
	return fmt.Sprintf("%s, task: {%s, processes: [{name: run, cmdline: 'work %s'}]}", n.fields, resourcesField(n.cpu, ""), n.behavior)
}

// String returns everything that determines the scenario's outcome.
func (s scenario) String() string {
	lines := []string{fmt.Sprint("hosts: ", s.hosts)}
	if s.before != nil {
		lines = append(lines, "before: "+s.before.jobFields())
	}
	lines = append(lines, "after: "+s.after.jobFields(), "command: "+s.command)
	if s.afterCanary != "" {
		lines = append(lines, "after the canary: "+s.afterCanary)
	}
	for _, n := range s.neighbors {
		lines = append(lines, fmt.Sprintf("at %v: create %s: %s", n.at, n.name, n.jobFields()))
		if u := n.update; u != nil {
			lines = append(lines, fmt.Sprintf("at %v: update %s: %s", u.at, n.name, u.jobFields()))
		}
	}
	byTime := func(a, b incident) int { return cmp.Compare(a.at, b.at) }
	for _, i := range slices.SortedStableFunc(slices.Values(s.incidents), byTime) {
		lines = append(lines, fmt.Sprintf("at %v: %s", i.at, i.action))
	}
	if s.third != nil {
		lines = append(lines, "third: "+s.third.jobFields())
	}
	if s.hasDatabase {
		lines = append(lines, "db: "+databaseRevision.jobFields())
	}
	if len(s.followUps) > 0 {
		lines = append(lines, "then: "+strings.Join(s.followUps, "; "), "intended: "+s.intended)
	}
	return strings.Join(lines, "\n")
}
