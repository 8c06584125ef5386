package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/needs"
)

// awkwardNames generates names from parts that mean something in URLs or command lines.
func awkwardNames() *rapid.Generator[string] {
	parts := []string{".", "..", "/", "%", "%2F", "-", " ", "*", "?", "#", "a", "3", "é", "\x1b", "\n", strings.Repeat("x", 250), strings.Repeat("y", 40<<10)}
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 1, 3), func(p []string) string { return strings.Join(p, "") })
}

func isClientError(err error) bool {
	apiErr, ok := errors.AsType[*client.StatusError](err)
	return ok && apiErr.Code >= http.StatusBadRequest && apiErr.Code < http.StatusInternalServerError
}

func TestAcceptedJobKeysAreAddressable(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, service.Config{})
	c := &client.Client{URLs: []string{f.url}}
	rapid.Check(t, func(t *rapid.T) {
		key := []string{"www", "prod", "web"}
		part, name := rapid.IntRange(0, 2).Draw(t, "part"), awkwardNames().Draw(t, "name")
		quoted, _ := json.Marshal(name)
		file := strings.Replace(jobFileText("web", 1), fmt.Sprintf("%q", key[part]), string(quoted), 1)
		key[part] = name
		if err := c.Do(t.Context(), http.MethodPost, "/v1/jobs", []byte(file), nil); isClientError(err) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
		// Without any escaping, as with curl or in a browser.
		if code := f.do(http.MethodGet, "/v1/jobs/"+strings.Join(key, "/"), "", nil); code != http.StatusOK {
			t.Fatalf("status %d for an accepted job", code)
		}
		if err := c.Do(t.Context(), http.MethodPost, client.JobPath(strings.Join(key, "/"))+"/kill", v1.Kill{}, nil); err != nil {
			t.Fatal(err)
		}
	})
}

func TestAcceptedHostsAreAddressable(t *testing.T) {
	needs.Time(t)
	c := &client.Client{URLs: []string{newFixture(t, service.Config{}).url}}
	rapid.Check(t, func(t *rapid.T) {
		var drains v1.Drains
		if err := c.Do(t.Context(), http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: []string{awkwardNames().Draw(t, "host")}}, &drains); isClientError(err) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
		if err := c.Do(t.Context(), http.MethodPost, "/v1/cluster/activate", v1.Activation{Hosts: []string{drains.Drains[0].Host}}, &drains); err != nil || len(drains.Drains) > 0 {
			t.Fatalf("after activate: %v, %v", drains, err)
		}
	})
}

// Earlier releases stored any text as the role of a quota.
func TestQuotaRoles(t *testing.T) {
	f := newFixture(t, service.Config{})
	c := &client.Client{URLs: []string{f.url}}
	limit := v1.Resources{GPU: new(1)}
	for _, role := range []string{".", "..", "/", "a/b", "a b", "%2F", "?", "\x1b[2J", strings.Repeat("x", 256)} {
		if err := c.Do(t.Context(), http.MethodPut, client.QuotaPath(role), limit, nil); !isClientError(err) {
			t.Errorf("set a quota for %q: %v, want a rejection", role, err)
		}
		f.propose(fsm.Event{QuotaSet: &fsm.QuotaSet{Role: role, Quota: fsm.Quota{GPU: new(2)}}})
		for _, in := range []v1.Resources{limit, {}} {
			var list v1.Quotas
			err := errors.Join(c.Do(t.Context(), http.MethodPut, client.QuotaPath(role), in, nil), c.Do(t.Context(), http.MethodGet, "/v1/quotas", nil, &list))
			if listed := slices.ContainsFunc(list.Quotas, func(q v1.Quota) bool { return q.Role == role }); err != nil || listed != (in == limit) {
				t.Errorf("stored quota %q: listed %v, %v", role, listed, err)
			}
		}
	}
	for _, role := range []string{"*", "www-data", "-a", "..."} {
		if err := c.Do(t.Context(), http.MethodPut, client.QuotaPath(role), limit, nil); err != nil {
			t.Errorf("set a quota for %q: %v", role, err)
		}
	}
}

func TestStoredJobsAndDrainsCanBeRemoved(t *testing.T) {
	f := newFixture(t, service.Config{})
	c := &client.Client{URLs: []string{f.url}}
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	var web fsm.Config
	var id string
	f.store.View(func(s *fsm.State) {
		j := s.Jobs["www/prod/web"]
		web, id = *j.Configs[j.Revision], s.Instances[fsm.Slot{Job: j.Key}].Task
	})
	for _, name := range []string{".", "..", strings.Repeat("x", 256)} {
		web.Job.Name = name
		f.propose(fsm.Event{Created: &fsm.Created{Job: web.Job, Ports: web.Ports}})
		path := client.JobPath("www/prod/" + name)
		if err := errors.Join(c.Do(t.Context(), http.MethodPost, path+"/update", []byte(jobFileText(name, 1)), nil), c.Do(t.Context(), http.MethodPost, path+"/kill", v1.Kill{}, nil)); err != nil {
			t.Errorf("stored job %q: %v", name, err)
		}
	}
	// Mesos reports host names of any form, and an agent's ID may have been drained before
	// the agent was known.
	for _, host := range []string{"bücher", "a b", strings.Repeat("x", 300), "agent-1"} {
		f.propose(fsm.Event{Drained: &fsm.Drained{Hosts: []string{host}}})
		if host == "agent-1" {
			f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: host, Host: "h"}})
		}
		var left v1.Drains
		if err := c.Do(t.Context(), http.MethodPost, "/v1/cluster/activate", v1.Activation{Hosts: []string{host}}, &left); err != nil || len(left.Drains) > 0 {
			t.Errorf("activate %q: %v, %v", host, left, err)
		}
	}
}
