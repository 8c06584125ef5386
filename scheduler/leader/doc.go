// Package leader makes the scheduler's decisions: where tasks run, which may stop, and which Mesos calls
// are made and when. It is pure: its inputs are the replicated state, what the master reports and the
// current time, and its outputs are values. Package place chooses among offers.
//
//	log ──▶ fsm.State.Apply(event) ──▶ Delta ──▶ Leader.Observe
//	offers ──▶ Leader.Decide(now) ──▶ Events for the log, then launches, kills, …
//
// This package runs only on the leading node. It reads the State, and changes it only by proposing
// events. Its own data is lost in a failover, and no edit here changes the replay of a log, so its rules
// can change in any release. Package fsm defines the terms.
//
// # The caller
//
// The caller passes the Mesos session and its offers to the Leader, proposes the Events of each
// Decision to the log, and only then acts, using Launch.Granted. After every event, whatever its
// origin, it passes the Delta to Observe and calls Decide again, as it does at Decision.Wake. A Leader
// can be replaced at any time; its successor repeats the calls that are still necessary.
//
// # Updates
//
// The leader decides each step of an update or rollback (updatePlanner.plan in update_planner.go), and Apply
// carries it out (fsm/update_paced.go). Apply chooses instances itself only in the logs of earlier releases
// (fsm/*_unpaced.go).
//
// A rule for every update belongs in admitStop. It does not belong in stopRule, which an update consults
// only if it obeysPolicy.
//
//	May an instance stop?
//	  the batch, canaries and pulses       fsm/update_rules.go, fsm/update_canaries.go
//	  a reservation has yet to grow        fsm/volume_update.go
//	  reports may be outdated              leader.go (isOutdated)
//	  another instance awaits a host       update_planner.go (chooseOrder)
//	  its host is excluded, so it is last  update_excluded.go
//	  the revision is in doubt             update_verdict.go
//	  updated instances do not serve       update_floor.go
//	  other instances are unknown          update_admit.go, unknown.go
//	  the sla_policy                       update_admit.go, stop_rule.go
//	  the coordinator                      update_admit.go, coordinator.go
//	  its successor lacks capacity         update_room.go, update_held.go
//
//	What if it has no host?
//	  its volumes are unusable: skipped    rollouts.go (unusableVolumeHost)
//	  there is no capacity: skipped        update_skips.go
//	  held: its old task stays             update_held.go
//	  surplus: it is removed               fsm/update_surplus.go
//
//	Has it passed? All four are required, and Apply decides.
//	  its task is ready                    fsm/update_failures.go (MeetsWatchCondition)
//	  for the watch                        fsm/update_rules.go (passedWatch)
//	  its executor has responded since     fsm/watch_report.go
//	  the master has confirmed it          fsm/unconfirmed.go
//
//	Has the update failed?
//	  more than max_failures               fsm/update_failures.go, fsm/update_rules.go
//	  a reservation could not grow         fsm/volume_update.go
//	  the revision takes hosts down        update_lost_hosts.go
//	  it serves nowhere                    update_verdict.go
//	  updated instances stay down          update_floor.go
//	  skips hide that all others failed    update_skips.go
//	  it is blocked for too long           rollouts.go (trackBlockage)
//
//	Does the revision work? The thresholds differ on purpose.
//	  it was ready for the watch           UnhealthyCanaries, revisionWorks, tasksAreProven
//	  it has served for up to 10 seconds   trackDoubt
//	  it serves, or is ready, now          revisionIsUp, versionRunsElsewhere
//
// Apply stops some tasks without admitStop: the old task at the end of an overlap
// (mayEndOverlap), held instances when the update succeeds (endHolds), surplus ones (handleSurplusTimeout), and
// tasks that cannot serve, in a skip or a rollback (skipInstance, leaderStartsNext).
//
// # Files, in reading order
//
// A file of package fsm with the same name has the events and the stored part of the feature.
//
// The leader and placement:
//
//	leader.go, decision.go        the order of the steps of a Decision, and its contents
//	observe*.go                   following the changes of the State
//	session.go                    what lasts for one session
//	timeouts.go, clock.go         firing timers; comparing times after the wall clock has stepped
//	report.go                     preparing a status update for the log
//	offers.go, agents.go          requesting and declining offers; known agents
//	offers_quota.go               replacing a task at the limit of a Mesos quota
//	recheck.go                    examining all offers again at a given time
//	kills.go, reconcile.go        calls that are repeated until they take effect
//	assign.go, rank.go, need.go   placing pending tasks, their order, and what they require
//	earmarks.go                   resources that are set aside
//	earmarks_refresh.go           finding them; then earmarks_freed.go, earmarks_rollback.go,
//	                              earmarks_hold.go, earmarks_vacated.go, earmarks_gathered.go and
//	                              earmarks_cache.go
//	earmarks_binding.go           which tasks must respect them; then earmarks_shortlist.go
//	avoided.go, drops.go          hosts on which tasks fail; agents that cannot create sandboxes
//	host_volumes.go, ports.go     returning to the previous host; ports in use
//	preempt*.go, victims.go       preemption
//	every_host.go                 jobs with instances: all
//
// Replacing tasks safely:
//
//	stop_rule.go                  which tasks may stop; coordinator.go asks a job's own service
//	rollouts.go                   what updates and restarts share
//	update_planner.go             choosing the steps of an update
//	update_admit.go               which instances it may stop
//	update_skips.go               instances that have no host
//	update_room.go                whether the next task of an instance can be placed
//	update_forecast.go            what will run on each agent by then
//	update_held*.go               instances for which it cannot
//	update_floor.go               updated instances that do not serve
//	update_verdict.go             revisions that serve nowhere
//	update_surplus.go             more instances than hosts, with instances: all
//	update_excluded.go            hosts that a revision with instances: all excludes
//	update_lost_hosts.go          a revision that takes hosts down
//	overlap_fallback.go           replacing the old task of an overlap
//	watch_report.go               the end of a watch
//	rolling_restart*.go           restarts that a user requests
//	unconfirmed.go, unknown.go    tasks on hosts that may be dead
//	drain*.go, maintenance.go     emptying a host
//	host_shutdown.go              hosts that reboot
//	restart_budget.go             restart_budget: restarts that an executor requests
//	reschedule.go                 reschedule_after: leaving a host after a crash loop
//
// Volumes:
//
//	reservation.go                Mesos operations and their arithmetic
//	volume_reconciler.go          making Mesos match the State
//	volume_place.go               launching tasks with storage
//	volume_update.go              growing a reservation for an update
//	volume_vanished.go            volumes whose disk is missing
//	volume_restored.go            volumes that may be outdated after a restore
//
// The rest:
//
//	cron.go, one_off.go           cron jobs, and jobs that run one command for a client
//	evict.go                      tasks that a restored backup has lost track of
//	causes.go, volume_explain.go  why a task is waiting
//	inventory.go                  what the master reports about its agents
package leader
