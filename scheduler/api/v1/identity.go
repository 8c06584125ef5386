package v1

// Identity is a client as the scheduler sees it.
type Identity struct {
	Name          string   `json:"name"`
	Role          string   `json:"role"`                // read, deploy or admin
	JobRoles      []string `json:"job_roles,omitempty"` // the token is limited to the jobs of these roles
	Authenticated bool     `json:"authenticated"`       // false if the request has no token that the scheduler knows
}
