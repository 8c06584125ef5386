package taskview

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// An HTTP check accepts any status below 400, and follows no redirect to another scheme, host or port; without
// task.FollowRedirects, it follows none at all. A server that redirects to HTTPS thus passes without running
// its health endpoint.

// redirectStatuses are the HTTP statuses that a client would follow.
var redirectStatuses = []int{301, 302, 303, 307, 308}

// Redirect is an HTTP check whose last probe has passed with a redirect that the check does not expect.
type Redirect struct {
	Check machine.CheckID
	Code  int // the HTTP status
}

// String describes the redirect and its correction.
func (r Redirect) String() string {
	return fmt.Sprintf("check %s passes only through a redirect (HTTP status %d), which is not followed; "+
		"probe the redirect's target instead, or set expected_response_code: %[2]d if that is intended", r.Check, r.Code)
}

// Redirects returns the redirects of the checks of an active task and of its running processes.
func Redirects(v *taskdir.View) (redirects []Redirect) {
	if v.Launch == nil {
		return nil
	}
	s := Status{State: v.State.State, Checks: v.State.Checks, Processes: v.State.Processes}
	s.eachCheck(func(id machine.CheckID, c *machine.CheckState, live bool) {
		if !live || len(c.Results) == 0 {
			return
		}
		last := c.Results[len(c.Results)-1]
		if last.Outcome == judge.OK && slices.Contains(redirectStatuses, last.Code) && acceptsAnyStatus(v, id) {
			redirects = append(redirects, Redirect{Check: id, Code: last.Code})
		}
	})
	return redirects
}

// acceptsAnyStatus reports whether a check is an HTTP check without expected_response_code.
func acceptsAnyStatus(v *taskdir.View, id machine.CheckID) bool {
	for process, c := range v.Launch.Task.AllChecks() {
		if process == id.Process && c.Name == id.Check {
			return c.HTTP != nil && c.HTTP.Code == 0
		}
	}
	return false
}
