package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// This file injects the faults of a history, and records how long the checks must allow for each.

// injectIntoTasks injects a fault into the tasks of JOB or JOB/INSTANCE.
func (h *history) injectIntoTasks(fault, target string) error {
	name, instance, _ := strings.Cut(target, "/")
	tasks := slices.DeleteFunc(h.Tasks(jobKey(name)), func(t *Task) bool { return instance != "" && instance != strconv.Itoa(t.Instance) })
	if len(tasks) == 0 {
		return fmt.Errorf("%s has no task", target)
	}
	for _, t := range tasks {
		map[string]func(){
			"hang": t.Hang, "flap": t.Flap, "sick": t.FailLiveness, "lose-shim": t.LoseShim, "exit": func() { t.Exit(1) }, "unready": func() { t.SetUnready(true) },
		}[fault]()
	}
	return nil
}

// injectFault injects a fault into a host, a node or the master, and heals it after lasts. A fault of
// a host or a follower that lasts 0 never heals by itself.
func (h *history) injectFault(fault, target string, args []string, lasts time.Duration) error {
	var undo func()
	switch {
	case strings.HasPrefix(target, "host"):
		host := h.Host(target)
		if host == nil {
			return fmt.Errorf("%s does not exist", target)
		}
		if fault == "break" { // the host stays in contact
			host.Break(Defect(args[0]))
			undo = host.Repair
			break
		}
		repair := h.injectIntoHost(fault, host, args)
		if fault == "unmount" { // the host itself is back at once
			h.hostChanged[host] = later(h.hostChanged[host], time.Now())
			undo = repair
			break
		}
		h.hostChanged[host] = later(h.hostChanged[host], time.Now().Add(lasts)) // faults may overlap
		if (fault == "renew" || fault == "orphan") && h.masterRestarted {       // a new master may still wait for the old agent ID
			h.hostChanged[host] = later(h.hostChanged[host], time.Now().Add(h.lossTime()))
		}
		undo = func() {
			repair()
			if fault == "disconnect" {
				h.hostChanged[host] = later(h.hostChanged[host], time.Now().Add(h.reconnectTime(host)))
			}
			h.hostChanged[host] = later(h.hostChanged[host], time.Now())
		}
	case target == "master":
		undo = h.injectIntoMaster(fault, args)
		if fault != "duplicate" { // which withholds nothing
			h.unsettle(lasts + recoveryTime)
		}
	default:
		undo = h.injectIntoNode(fault, target == "leader", lasts)
		if undo == nil {
			return errors.New("the cluster has no such node, or cannot spare it")
		}
	}
	if fault != "kill" && fault != "stop" && !strings.HasPrefix(target, "host") {
		h.lossyUntil = h.unsettledUntil
	}
	if fault == "duplicate" && target == "master" {
		h.duplicatesUntil = later(h.duplicatesUntil, time.Now().Add(lasts+time.Second))
	}
	if lasts > 0 {
		h.heals = append(h.heals, heal{time.Now().Add(lasts), undo})
	}
	return nil
}

// reconnectTime returns how long the executors of a host need to subscribe again, and to receive the kills
// that they have missed. The scheduler repeats those at doubling intervals.
func (h *history) reconnectTime(host *Host) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := 3 * time.Second
	for _, t := range host.tasks {
		if s := h.stops[t.ID]; s != nil && t.isAlive() && !t.health().Stopping {
			d = max(d, time.Since(s.at))
		}
	}
	return d
}

// messageRule returns the rule for a fault of messages, such as "lose master ACCEPT".
func messageRule(fault string, args []string) faults.Rule {
	kind := map[string]faults.Fault{"lose": faults.Drop, "delay": faults.Delay, "duplicate": faults.Duplicate, "interrupt": faults.DropResponse}[fault]
	rule := faults.Rule{Fault: kind, Duration: 3 * time.Second, Probability: 0.5}
	for _, arg := range args {
		if arg == "all" {
			rule.Probability = 1
		} else {
			rule.Message = arg
		}
	}
	return rule
}

func (h *history) injectIntoHost(fault string, host *Host, args []string) (undo func()) {
	switch fault {
	case "crash":
		host.Crash()
	case "partition":
		host.Partition()
	case "recover":
		host.Recover()
	case "renew":
		host.RenewID()
	case "orphan":
		host.OrphanTasks()
	case "disconnect":
		return host.DisconnectExecutors()
	case "unmount":
		host.Unmount(slices.Contains(args, "missing"))
		return host.Mount
	default:
		up, down := host.ToMaster.Add(messageRule(fault, args)), host.ToAgent.Add(messageRule(fault, args))
		return func() {
			up()
			down()
			host.Reconnect() // TCP loses messages only with their connection
		}
	}
	return host.Recover
}

func (h *history) injectIntoMaster(fault string, args []string) (undo func()) {
	switch fault {
	case "kill":
		h.StopMaster()
		h.masterRestarted = true
		return func() {
			h.StartMaster()
			h.masterStarted = time.Now()
			h.outageEnded = time.Now()
		}
	case "partition":
		return h.Net.Partition("master", "")
	case "delay":
		return h.Net.Delay("master", "", 2*time.Second)
	}
	return h.Mesos.Calls.Add(messageRule(fault, args))
}

// injectIntoNode returns nil if it has injected nothing.
func (h *history) injectIntoNode(fault string, leader bool, lasts time.Duration) (undo func()) {
	h.findLeader()
	i := slices.IndexFunc(h.Nodes, func(n *Node) bool { return (n == h.leader) == leader })
	noneToSpare := len(h.Nodes) == 1 || slices.ContainsFunc(h.Nodes, func(n *Node) bool { return n.cancel == nil })
	empties := fault == "empty" || fault == "replace"
	if !noneToSpare && (empties || h.nodeEmptied) {
		noneToSpare = !h.allNodesVote()
	}
	if i < 0 || (noneToSpare && (!leader || empties)) {
		return nil
	}
	overlaps := time.Since(h.nodeFaultUntil) < recoveryTime
	h.nodeFaultUntil = later(h.nodeFaultUntil, time.Now().Add(lasts))
	switch { // "Three nodes tolerate the loss of one" (high-availability.md)
	case noneToSpare || overlaps:
		h.excuseLeader(time.Until(h.nodeFaultUntil) + failoverTime)
	case leader && fault == "cut-off": // "A leader that stays cut off from the Mesos master hands over"
		h.unsettle(handoverTime)
	case leader && fault == "hang-disk": // "a leader whose write hangs for ten seconds steps down", and an idle one writes nothing
		h.excuseLeader(lasts + failoverTime)
	case leader:
		h.excuseLeader(failoverTime)
	}
	n := h.Nodes[i]
	switch fault {
	case "partition":
		return h.Net.Partition(n.Name, "")
	case "cut-off":
		return h.Net.Partition(n.Name, "master")
	case "hang-disk":
		n.HangDisk()
		return n.ResumeDisk
	case "empty", "replace":
		h.nodeEmptied = true
		n.Empty()
		if fault == "replace" {
			h.removePeer(n)
		}
	case "stop":
		n.Stop()
	default:
		n.Kill()
	}
	return func() {
		if len(h.Nodes) == 1 && n.cancel == nil {
			h.outageEnded = time.Now()
		}
		n.Start()
	}
}

func (h *history) removePeer(n *Node) {
	h.concurrently(func() {
		status, err := h.Client.ClusterStatus(h.t.Context())
		if err != nil { // the node then joins as an emptied one
			return
		}
		for _, p := range status.Peers {
			if p.Address == n.PeerAddress() {
				h.TryDewar("cluster", "peers", "remove", p.ID)
			}
		}
	})
}

// allNodesVote reports whether the leader reaches every node, and counts it as a voter.
func (h *history) allNodesVote() bool {
	var status v1.Cluster
	if !h.get("/v1/cluster", &status) || len(status.Peers) != len(h.Nodes) {
		return false
	}
	return !slices.ContainsFunc(status.Peers, func(p v1.Peer) bool { return !p.Voter || p.Trouble != "" })
}
