package v1

import (
	"encoding/json"
	"time"
)

// Agent is a Mesos agent that runs, or has run, tasks of this scheduler.
type Agent struct {
	ID      string    `json:"id"`
	Host    string    `json:"host"`
	Tasks   int       `json:"tasks"`            // number of active tasks on the agent
	Avoided time.Time `json:"avoided,omitzero"` // until this time, tasks are placed on the agent only if no other agent fits
	Why     string    `json:"why,omitempty"`    // the last failure that counts against the agent
	State   string    `json:"state,omitempty"`  // one of the agent states, HostDraining or HostDrained

	Free       Capacity `json:"free,omitzero"`        // what is left of its last offer; absent if it has made none to this node, or is lost
	Reserved   Capacity `json:"reserved,omitzero"`    // for jobs with storage, whether or not they run
	Attributes string   `json:"attributes,omitempty"` // example: rack:r1;zone:a,b
}

// States of an Agent.
const (
	AgentActive  = "active"  // runs tasks of the scheduler
	AgentIdle    = "idle"    // has made offers, and runs no task of the scheduler
	AgentAvoided = "avoided" // see Agent.Avoided
	AgentLost    = "lost"    // the Mesos master has removed it or cannot reach it
	AgentUnknown = "unknown" // has run tasks, but has made no offer to the current leader
)

// Agents is a list of agents.
type Agents struct {
	Agents []Agent `json:"agents"`

	// LeaderURL is set by a follower, whose list lacks the agents that have run no task recently.
	LeaderURL string `json:"leader_url,omitempty"`
}

// Offer is a resource offer that the scheduler is holding.
type Offer struct {
	ID         string              `json:"id"`
	Agent      string              `json:"agent"`
	Host       string              `json:"host"`
	Attributes map[string][]string `json:"attributes,omitempty"` // the agent's attributes
	CPU        float64             `json:"cpu"`
	RAM        int64               `json:"ram"`  // bytes
	Disk       int64               `json:"disk"` // bytes
	GPU        int                 `json:"gpu,omitempty"`
	Ports      int                 `json:"ports"` // number of ports
}

// Offers is a list of offers.
type Offers struct {
	Offers []Offer `json:"offers"`
}

// Event is one entry of the event stream.
type Event struct {
	Cursor string          `json:"cursor"` // pass it as the after parameter to resume the stream after this event
	At     time.Time       `json:"at"`
	By     string          `json:"by,omitempty"`
	Kind   string          `json:"kind"`            // created, scaled, restarted, restart_canceled, killed, removed, updated, update_controlled, deployment_finished, cron_controlled, quota_set, triggered, drained, activated, moved, permitted, update_advanced, restart_advanced, evicted, preempted, covered, restarts_reviewed, rescheduled, volume_removed, volumes_confirmed, volume_selected, volumes_planned, volume_seen, volume_dropped, increase_reserved, assigned, reported, woken, framework or upgraded
	Detail json.RawMessage `json:"detail"`          // the event's payload, which depends on its kind
	Tasks  []Task          `json:"tasks,omitempty"` // tasks that the event created or changed, as of that event, each with only its latest task event

	Changes []Change `json:"changes,omitempty"` // resulting status changes of updates, cron runs, hosts and restarts
}

// Change is a status change of an update, a cron run, a host or a restart.
type Change struct {
	About   string `json:"about"`          // "update", "run" (a cron run), "machine" (a host) or "restart" (a rolling restart, or an instance under restart_budget or reschedule_after)
	Job     string `json:"job,omitempty"`  // job key, except for a host
	Host    string `json:"host,omitempty"` // host name, for a host
	Status  string `json:"status"`         // as in Update and CronRun; for a host, "draining", "drained" (no tasks remain) or "active"; for a restart, as in HealthRestart, or "withdrawn", "expired", "recovered", "rescheduling" or "failed" (a rolling restart has ended early)
	Message string `json:"message,omitempty"`
}

// Connected is the value of Cluster.Mesos while the leader is connected to the Mesos master.
const Connected = "connected"

// Cluster is the status of the scheduler and its nodes.
type Cluster struct {
	Version   string  `json:"version"`
	Leader    string  `json:"leader,omitempty"` // ID of the leader; empty if no leader is known
	URL       string  `json:"url,omitempty"`    // base URL of the leader's API
	Framework string  `json:"framework,omitempty"`
	Mesos     string  `json:"mesos,omitempty"` // "connected", or the reason why the leader is not connected to the Mesos master; set only by the leader
	Age       float64 `json:"age"`             // maximum staleness of this response, in seconds
	Peers     []Peer  `json:"peers"`

	Master string `json:"master,omitempty"` // host:port of the Mesos master to which the leader is connected; set only by the leader

	Warnings []Cause `json:"warnings,omitempty"` // problems with certificates, with elections and, only from the leader, with volumes and reservations

	LogFormat int `json:"log_format,omitempty"` // format of the replicated log; absent while the node is loading its log
}

// Peer is a scheduler node that replicates the log. Only the address is required to add a peer.
type Peer struct {
	ID      string `json:"id"`
	Address string `json:"address"` // host:port at which other nodes reach the peer
	URL     string `json:"url,omitempty"`
	Voter   bool   `json:"voter"` // whether the peer counts toward the quorum; false while it is catching up
	Leader  bool   `json:"leader"`
	Trouble string `json:"trouble,omitempty"` // why the peer is unreachable

	Lag       *int   `json:"lag,omitempty"`        // number of log entries that the peer has yet to apply; absent if it is unreachable
	DiskError string `json:"disk_error,omitempty"` // set while the peer has too little disk space to record changes, or cannot write
	Version   string `json:"version,omitempty"`    // absent if the peer is unreachable
}

// Health is the response of /health and /leader.
type Health struct {
	Status string  `json:"status"` // "ok", or a description of the problem
	Leader bool    `json:"leader"` // whether this node is the leader
	Age    float64 `json:"age"`    // seconds
}
