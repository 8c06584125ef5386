// Command scalebench runs the scheduler's leader and store with a large cluster of simulated
// agents and measures the time.
//
//	go run ./test/cmd/scalebench [-agents 10000] [-jobs 500] [-tasks 100000] [-only ROWS] [-brief] [-dns] [-dir DIR] [-profile FILE]
//
// Leader and store are the real ones, and the log is written and synced to disk. The
// master, its agents and the clock are simulated: time advances when nothing is left
// to do at a moment. So the results are the work of the scheduler and the time for
// which it makes a cluster wait. Clusters of a hundredth and a tenth of the size come
// first, to show how the cost grows.
//
// The flag -only selects measurements, separated by commas:
//
//	decisions  the CPU time of a placement decision, against a hundredth of the cluster
//	restart    a restart of the scheduler with all tasks running
//	cluster    both of these, and an update, a drain, agent loss and failover
//	updates    -updates updates of one job, against a tenth as many
//	drains     draining and activating -hosts hosts, against a tenth as many
//	log        the loss of a tenth of the agents with the scheduler's log against without, -rounds times
//	full       preemption, updates and a lost rack on -full busy agents, against a tenth as many
//
// After each step the result is verified without the scheduler's own data structures:
// each instance runs once, on an agent that has capacity for it and that its constraints
// allow.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api"
)

func main() {
	api.RaiseMaxProcs()
	if len(os.Args) > 2 && os.Args[1] == "node" {
		exitOn(runNode(os.Args[2:]))
		return
	}
	if len(os.Args) > 2 && os.Args[1] == "ask" {
		exitOn(pollJobs(os.Args[2]))
		return
	}
	if len(os.Args) == 5 && os.Args[1] == "query" {
		exitOn(sendQueries(os.Args[2], os.Args[3], os.Args[4]))
		return
	}
	var o options
	flag.IntVar(&o.agents, "agents", 10000, "number of agents")
	flag.IntVar(&o.jobs, "jobs", 500, "number of jobs")
	flag.IntVar(&o.tasks, "tasks", 100000, "total number of tasks")
	flag.IntVar(&o.updates, "updates", 1000, "number of updates of one job")
	flag.IntVar(&o.hosts, "hosts", 80000, "number of hosts to drain and activate")
	flag.IntVar(&o.full, "full", 1000, "number of agents of the full cluster")
	flag.IntVar(&o.rounds, "rounds", 5, "number of times that the cost of the log is measured")
	flag.Func("only", "comma-separated `measurements` to run: "+strings.Join(measurements, ", "), o.selectMeasurements)
	flag.BoolVar(&o.brief, "brief", false, "only place the tasks")
	flag.BoolVar(&o.dns, "dns", false, "place the tasks, then measure the DNS server and its effect on placement")
	flag.StringVar(&o.dir, "dir", "", "parent directory of the store; default: the temporary directory")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile to this `file`")
	flag.Parse()
	exitOn(run(o))
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "scalebench:", err)
		os.Exit(1)
	}
}

type options struct {
	agents, jobs, tasks int
	updates, hosts      int
	full, rounds        int
	dir, profile        string
	brief, dns          bool
	only                []string // empty means all measurements
}

var measurements = []string{"decisions", "restart", "cluster", "updates", "drains", "log", "full"}

func (o *options) selectMeasurements(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(measurements, name) {
			return fmt.Errorf("unknown measurement %q", name)
		}
		o.only = append(o.only, name)
	}
	return nil
}

func (o *options) selected(name string) bool {
	return len(o.only) == 0 || slices.Contains(o.only, name)
}

func run(o options) (err error) {
	runtime.LockOSThread() // the time of this thread is measured
	if o.dir, err = os.MkdirTemp(o.dir, "dewar-scalebench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.dir)) }()
	if o.profile != "" {
		f, err := os.Create(o.profile)
		if err != nil {
			return err
		}
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer func() {
			pprof.StopCPUProfile()
			_ = f.Close()
		}()
	}
	if o.dns {
		return runScenario(o, (*scenario).fill, (*scenario).queryDNS)
	}
	if o.brief {
		return runScenario(o, (*scenario).fill)
	}
	if err := runCluster(o); err != nil {
		return err
	}
	if o.selected("updates") {
		if err := compareUpdates(o); err != nil {
			return err
		}
	}
	if o.selected("drains") {
		if err := compareDrains(o); err != nil {
			return err
		}
	}
	if o.selected("log") && o.rounds > 0 {
		if err := compareLogs(o); err != nil {
			return err
		}
	}
	if o.selected("full") {
		return compareFullClusters(o)
	}
	return nil
}

// runCluster runs the selected measurements that require -agents agents.
func runCluster(o options) error {
	var scenes []func(*scenario) error
	switch {
	case o.selected("cluster"):
		scenes = append(scenes, (*scenario).update, (*scenario).drain, (*scenario).loseAgents, (*scenario).idle, (*scenario).restart, (*scenario).killLeader)
	case o.selected("restart"):
		scenes = append(scenes, (*scenario).restart)
	case !o.selected("decisions"):
		return nil
	}
	var perDecision []time.Duration // by cluster, the smallest first
	fill := func(s *scenario) error {
		err := s.fill()
		perDecision = append(perDecision, s.timePerDecision())
		if len(perDecision) > 1 && err == nil {
			printRatio(fmt.Sprintf("  a decision against one with %d tasks", o.scaledDown(100).tasks), s.timePerDecision(), perDecision[0])
		}
		return err
	}
	if o.selected("cluster") || o.selected("decisions") {
		for _, divisor := range []int{100, 10} {
			if err := runScenario(o.scaledDown(divisor), fill); err != nil {
				return err
			}
		}
	}
	return runScenario(o, slices.Insert(scenes, 0, fill)...)
}

// scaledDown returns the options of a cluster that is n times smaller.
func (o options) scaledDown(n int) options {
	o.agents = max(1, o.agents/n)
	o.jobs = max(1, o.jobs/n)
	o.tasks = max(1, o.tasks/n)
	return o
}
