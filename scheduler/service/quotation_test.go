package service

import (
	"context"
	"errors"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/taskdir"
)

// fakeQuoter stands in for the observers. That of host1 fails.
type fakeQuoter struct{}

func (fakeQuoter) QuoteTask(_ context.Context, host string, _ taskdir.Container, process string) (v1.Quotation, error) {
	if host == "host1" {
		return v1.Quotation{}, errors.New("connection refused")
	}
	return v1.Quotation{Lines: []v1.QuotedLine{{Process: process, Text: "no db7"}}}, nil
}

func TestTaskQuotation(t *testing.T) {
	s := newTestService(t)
	runInstances(t, s, 2)
	s.config.Quoter = fakeQuoter{}
	for name, c := range map[string]struct {
		key      fsm.Key
		instance int
		isFound  bool
	}{
		"own job":             {key: webKey, isFound: true},
		"failing observer":    {key: webKey, instance: 1},
		"task of another job": {key: "api/prod/web"},
	} {
		var id string
		s.store.View(func(state *fsm.State) { id = state.Instances[fsm.Slot{Job: webKey, Instance: c.instance}].Task })
		got, err := s.TaskQuotation(t.Context(), limitedCaller("api", "www").Principal, c.key, id, "web")
		failure, _ := errors.AsType[*Error](err)
		switch {
		case c.isFound && (err != nil || len(got.Lines) != 1 || got.Lines[0].Process != "web"):
			t.Errorf("%s: got %+v, %v, want a line of web", name, got, err)
		case !c.isFound && (failure == nil || failure.Code != NotFound):
			t.Errorf("%s: got %+v, %v, want NotFound", name, got, err)
		}
	}
}

// A client suggests "dewar job logs" after NotFound, and a pending task has no log.
func TestQuotationOfPendingTaskIsEmpty(t *testing.T) {
	s := newTestService(t)
	runInstances(t, s, 1)
	s.config.Quoter = fakeQuoter{}
	var id string
	s.store.View(func(state *fsm.State) { id = state.Instances[fsm.Slot{Job: webKey, Instance: 1}].Task })
	got, err := s.TaskQuotation(t.Context(), caller(Deploy).Principal, webKey, id, "")
	if err != nil || len(got.Lines) != 0 {
		t.Errorf("got %+v, %v, want no lines and no error", got, err)
	}
}
