package api

import (
	"context"
	"net/http"

	"github.com/dewarhq/dewar/scheduler/core"
)

// These methods give an API in another protocol the guards and limits of this one.

// Admit checks a request as for a route that wants a role, and perhaps the leader. If it may go
// on, its body is in memory, and the answer is to be written to the writer that is returned.
// Otherwise it has been answered.
func (v *Visitor) Admit(w http.ResponseWriter, r *http.Request, may Role, leads bool) (_ http.ResponseWriter, ok bool) {
	c := &call{api: v.api, Request: r, w: &statusRecorder{ResponseWriter: w}}
	err := v.admit(c, &route{may: may, leads: leads})
	if err != nil {
		c.refuse(c.w, c.failed(err))
	}
	return c.w, err == nil
}

func (v *Visitor) admit(c *call, r *route) error {
	if err := c.admit(c, &route{may: Nobody}); err != nil || r.may == Nobody {
		return err
	}
	if v.Role < r.may {
		c.w.Header().Set("WWW-Authenticate", `Basic realm="Dewar"`)
		return refusal(http.StatusUnauthorized, "Authorization", "a token of the role %s is needed, as the password of HTTP Basic", r.may)
	}
	if !v.SignedIn {
		if err := c.rejectRebinding(c); err != nil {
			return err
		}
	}
	if err := c.elsewhere(r); err != nil {
		return err
	}
	return c.readBody()
}

// Propose records an event in the visitor's name. The caller has checked the role.
func (v *Visitor) Propose(ctx context.Context, e core.Event) error {
	in := v.newCall()
	var err error
	if in.Request, err = http.NewRequestWithContext(ctx, "POST", "/", nil); err == nil {
		_, err = in.propose(e, "")
	}
	return err
}

// CheckInstances returns an error if a job may not have so many instances.
func (v *Visitor) CheckInstances(key core.Key, n int) error {
	return v.newCall().instances("", key, n)
}

// Machine returns the whole name of a machine.
func (v *Visitor) Machine(name string) (string, error) {
	hosts, err := v.newCall().hosts([]string{name})
	if err != nil {
		return "", err
	}
	return hosts[0], nil
}
