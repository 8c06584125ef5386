package v1

import "time"

// Usage is the current resource usage of running tasks, as measured on their hosts.
type Usage struct {
	Tasks    []TaskUsage    `json:"tasks"`              // sorted by job and instance
	Problems []UsageProblem `json:"problems,omitempty"` // sorted by host
}

// TaskUsage is the resource usage of one task.
type TaskUsage struct {
	ID       string    `json:"id"`
	Job      string    `json:"job"` // job key
	Instance int       `json:"instance"`
	Host     string    `json:"host"`
	Used     Resources `json:"used"`               // a resource is absent if it was not measured; disk is measured only if it has a limit
	Limits   Resources `json:"limits"`             // a resource is absent if it is unlimited; a task may exceed cpu while its host has idle CPUs
	Restarts *int      `json:"restarts,omitempty"` // restarts after a failure, including those of the instance's earlier tasks; absent if the executor does not report them
	Error    string    `json:"error,omitempty"`    // why the host's observer could not measure this task

	OOMKilledAt time.Time `json:"oom_killed_at,omitzero"` // when a child of one of its processes was last killed for lack of memory

	Volumes *[]Volume `json:"volumes,omitempty"` // with their used and free space; absent if the task has none
}

// UsageProblem explains why no task on a host was measured.
type UsageProblem struct {
	Host  string `json:"host"`
	Error string `json:"error"`
}
