package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Role is a client's level of access. Each role includes the ones before it.
type Role int

// The roles; in the token file they are called read, deploy and admin.
const (
	Nobody Role = iota // may use only the unauthenticated routes, such as /health
	Read               // may read
	Deploy             // may change jobs, and see their secrets and logs
	Admin              // may change the cluster
)

var roleNames = []string{"nobody", v1.RoleRead, v1.RoleDeploy, v1.RoleAdmin}

func (r Role) String() string { return roleNames[r] }

// NoJob is the job key of an operation that is not about a single job.
const NoJob fsm.Key = ""

// Principal is the client on whose behalf an operation runs. The zero value may do nothing.
type Principal struct {
	Name          string // recorded with each change
	Role          Role
	Authenticated bool // the client presented a valid token
	AuthDisabled  bool // the scheduler requires no token, so Name is unverified

	// JobRoles limits the principal to the jobs of these roles. For other jobs, and for NoJob, it
	// has at most the Read role. Empty means no limit. See also checkPrivileges.
	JobRoles []string

	token tokenID
}

// IsLimited reports whether the principal is limited to some job roles.
func (p Principal) IsLimited() bool { return len(p.JobRoles) > 0 }

func (p Principal) describeLimit() string {
	return fmt.Sprintf("token %s is limited to the jobs of %s", p.Name, strings.Join(p.JobRoles, ", "))
}

// Authorize returns an error unless the principal has the required role for a job. All access
// decisions of the scheduler are made here.
func (p Principal) Authorize(required Role, job fsm.Key) error {
	if err := p.authorizeRole(required, job); err != nil {
		return err
	}
	jobRole, _, _ := job.Parts()
	switch {
	case required <= Read || !p.IsLimited():
		return nil
	case job == NoJob:
		return errorf(PermissionDenied, "", "permission denied: %s, but this request requires the %s role for all jobs", p.describeLimit(), required)
	case !slices.Contains(p.JobRoles, jobRole):
		return errorf(PermissionDenied, "", "permission denied: %s, but this request is for job %s", p.describeLimit(), task.Quote(string(job)))
	}
	return nil
}

// AuthorizeAny returns an error unless the principal has the required role for at least some jobs.
// A transport uses it to reject a request early, before it knows the job.
func (p Principal) AuthorizeAny(required Role) error { return p.authorizeRole(required, NoJob) }

// authorizeRole is Authorize without the limit to job roles.
func (p Principal) authorizeRole(required Role, job fsm.Key) error {
	if p.Role >= required {
		return nil
	}
	if !p.Authenticated {
		return errorf(Unauthenticated, "", "this request requires a valid token with the %s role", required)
	}
	subject := "this request"
	if job != NoJob {
		subject += " for job " + task.Quote(string(job))
	}
	return errorf(PermissionDenied, "", "permission denied: %s has the %s role, but %s requires the %s role", p.Name, p.Role, subject, required)
}

// Can reports whether Authorize would succeed.
func (p Principal) Can(required Role, job fsm.Key) bool { return p.Authorize(required, job) == nil }

// WithName returns the principal with a name that the client has chosen, if authentication is
// disabled. Otherwise the name comes from the token file, and p is returned unchanged.
func (p Principal) WithName(name string) Principal {
	if p.AuthDisabled {
		p.Name = sanitizeName(name)
	}
	return p
}

// Authenticate returns the principal for a token. An empty or unknown token yields the anonymous
// principal of the token file, by default with the role Nobody. If authentication is disabled,
// every client is an administrator with the name that it claims. So is a client with the admin token,
// which all administrators of a host share. The only error is a token file that cannot be loaded; the
// details are logged, and hidden from the client.
func (s *Service) Authenticate(token, claimedName string) (Principal, error) {
	if s.tokens == nil {
		return Principal{Role: Admin, AuthDisabled: true}.WithName(claimedName), nil
	}
	table, err := s.tokens.load()
	if err != nil {
		s.config.Log.Error(err.Error())
		return Principal{}, errorf(Internal, "", "cannot verify tokens: the token file cannot be read; see the scheduler's log")
	}
	p := table.authenticate(token)
	if p.Authenticated && s.config.Tokens == "" {
		p.Name = cmp.Or(sanitizeName(claimedName), p.Name)
	}
	return p, nil
}

// Identity describes the principal to itself.
func (p Principal) Identity() v1.Identity {
	return v1.Identity{Name: p.Name, Role: p.Role.String(), JobRoles: p.JobRoles, Authenticated: p.Authenticated}
}

// sanitizeName removes spaces and everything but printable ASCII from a client-supplied name,
// and truncates it, so that it is safe to log.
func sanitizeName(name string) string {
	const maxLength = 100
	name = strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return -1
		}
		return r
	}, name)
	return name[:min(len(name), maxLength)]
}
