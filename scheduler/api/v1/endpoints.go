package v1

// Endpoint is a task that is listed (see InstanceHealth) and has named ports or, on request, any
// other instance whose host is known.
type Endpoint struct {
	Job      string         `json:"job"` // job key
	Instance int            `json:"instance"`
	Task     string         `json:"task"` // task ID; empty if the instance is waiting for the host of its volumes
	Host     string         `json:"host"`
	Ports    map[string]int `json:"ports"` // by name; only the fixed ones if there is no task

	Address  string `json:"address,omitempty"`  // IP address of the host; absent if the scheduler has not recorded it
	Unlisted bool   `json:"unlisted,omitempty"` // only with the parameter all
}

// Endpoints is a list of endpoints.
type Endpoints struct {
	Endpoints []Endpoint `json:"endpoints"`
}

// TargetGroup is a target group in the format of Prometheus' http_sd_config.
type TargetGroup struct {
	Targets []string          `json:"targets"` // host:port
	Labels  map[string]string `json:"labels"`
}
