// Package cluster runs a whole Dewar cluster in one testing/synctest bubble: in virtual time, with
// production timeouts, on the in-memory network of package memnet.
//
// The scheduler nodes (loop, store, API, web UI, DNS), the CLI and the minimesos master are the real
// ones. Agents and processes are simulated, around the executor's and the supervisor's real state
// machines. Claims to volumes and their directories are simulated too. There are no logs of tasks,
// no observers and no ZooKeeper.
//
//	cluster.Run(t, cluster.Config{}, func(t *testing.T, c *cluster.Cluster) {
//		c.Dewar("job", "create", "--wait", c.JobFile("web", "instances: 2, "+cluster.Service("ready=20s")))
//		c.Tasks("www/prod/web")[0].Host.Crash()
//		time.Sleep(3 * time.Minute)
//		status, err := c.Client.JobStatus(t.Context(), "www/prod/web")
//		...
//	})
//
// time.Sleep and Cluster.Until advance the clock, which starts at 2000-01-01 00:00 UTC. The order of
// goroutines is not fixed, so assert invariants, not transcripts. A failed test prints the end of
// the cluster's log.
//
// # Acting and observing
//
//	as a user      Cluster.Dewar, TryDewar, Client, Get and HTTP; Node.LookupSRV
//	the truth      Cluster.Tasks and Launches; Task.Health; Host.Volumes and Reserved
//	processes      Task.Exit, Hang, FailLiveness, SetUnready, Flap and LoseShim
//	hosts          Host.Crash, BeginShutdown, PowerOff, Partition, Recover, Reconnect, RenewID, OrphanTasks, Unmount, Mount, Break and Repair; Cluster.AddHost
//	schedulers     Node.Kill, Stop, Start, Empty and HangDisk; Cluster.AddNode, AddFramework and Leader
//	Mesos          Cluster.StopMaster and StartMaster; the operator API at MasterURL
//	connections    Cluster.Net.Partition, Delay and Reset; Host.DisconnectExecutors
//	messages       Cluster.Mesos.Calls and Events, Host.ToMaster and ToAgent; see package faults
//	sla_policy     CoordinatorURL and Cluster.SetCoordinator
//
// # Behaviors
//
// No command is executed. A process runs until it is stopped and passes every check, unless words
// in its cmdline say otherwise. Times count from the start of each run, and may be "never".
//
//	ready=20s       readiness and startup checks fail until then
//	exit=1m         it exits then, with status 1 or status=N
//	hang=1m         from then on, it fails all checks and ignores its stop signal
//	stop=30s        it takes this long to exit after the stop signal
//	lose-shim=5s    its container dies then
//	on=host2        the other words apply only on this host
//
// pre_stop hooks and lifecycle calls time out.
//
// # The simulation
//
// TestSimulation generates histories of commands and faults (generate_test.go), and checks the cluster
// after every decision and every ten seconds (check_*_test.go). What should run follows from the accepted
// commands (intent_test.go), and what does run from the simulated hosts and processes (truth_test.go).
// A check may use a claim of the public API (observe_test.go) or of an executor if another check confirms
// it. It allows for what the scheduler cannot know yet about the task or host concerned.
//
// Half of the seeds have a second history, with a revision that few hosts or none can take, or with a
// high max_failures (generate_unplaceable_test.go).
//
// TestPartitions does the same with short histories in which a rollout meets lost hosts (partitions_test.go).
// TestKilledDeployments kills and repeats "dewar job run --atomic". Both take the flags of
// TestSimulation, which also fails if a job field is never generated, or a changing route never
// succeeds.
//
// The first failure prints a shortened history. With -shrink=false, every failure prints its log instead,
// and -failfast stops at the first.
//
//	go test ./test/cluster -run Simulation -seed 5000 -histories 1000
//
// TestCases runs the saved histories in testdata, which also state their outcomes. testdata/README.md
// describes their lines.
//
// To add one, save a printed history there as it is. A seed does not fix the order of goroutines, so a
// failure may take several runs to repeat. Before you commit the history, remove the lines and fields
// that do not matter, give it a title, and add expectations that assert the title. It must fail
// without the command that causes the titled event, and pass with -count 20.
//
// # The comparison
//
// TestNoWorseThanRelease plays generated updates, and fails if one ends worse than it did with the last
// release. Start reading at compare_test.go.
package cluster
