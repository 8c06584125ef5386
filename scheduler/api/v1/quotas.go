package v1

// Quota limits the total resources of a role's preferred jobs and reservations.
type Quota struct {
	Role   string    `json:"role"`   // "*" is the default for roles without a quota of their own
	Limits Resources `json:"limits"` // a resource that is absent is unlimited
	Taken  Resources `json:"taken"`  // used by the role's jobs, including instances that are stopped or pending

	Reserved  Capacity `json:"reserved,omitzero"`  // the part of taken that is reserved for jobs with storage
	Uncounted Capacity `json:"uncounted,omitzero"` // used by placed tasks that do not count toward the quota
}

// QuotaChange is what a job counts toward the quota of its role, before and after a job file is deployed.
type QuotaChange struct {
	Role   string    `json:"role"`
	Limits Resources `json:"limits"` // as in Quota
	Taken  Capacity  `json:"taken"`  // as in Quota
	Before Capacity  `json:"before"` // the job's part of taken
	After  Capacity  `json:"after"`  // once the deployment is complete; for a batch job, while it runs
}

// Quotas is a list of quotas.
type Quotas struct {
	Quotas []Quota `json:"quotas"`
}

// Resources is a set of optional resource amounts.
type Resources struct {
	CPU  *float64 `json:"cpu,omitempty"`
	RAM  *int64   `json:"ram,omitempty"`  // bytes
	Disk *int64   `json:"disk,omitempty"` // bytes
	GPU  *int     `json:"gpu,omitempty"`
}

// Capacity is an amount of each resource.
type Capacity struct {
	CPU  float64 `json:"cpu"`
	RAM  int64   `json:"ram"`  // bytes
	Disk int64   `json:"disk"` // bytes
	GPU  int     `json:"gpu"`
}
