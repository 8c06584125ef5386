package service

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/logging"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
)

const webKey fsm.Key = "www/prod/web"

const webFile = `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true,
  task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: serve, env: {KEY: hunter2}}]}}]`

func caller(role Role) Caller {
	return Caller{Principal: Principal{Name: "ada", Role: role, Authenticated: true}}
}

// newTestService returns the service of a leader that has the job in webFile.
func newTestService(t *testing.T) *Service {
	t.Helper()
	st, err := store.Open(store.Config{Dir: t.TempDir(), Log: logging.NewFunc(t.Logf)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := st.Close(); err != nil {
			t.Error(err)
		}
	})
	<-st.Leading()
	s, err := New(Config{Store: st})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Create(t.Context(), caller(Deploy), []byte(webFile)); err != nil {
		t.Fatal(err)
	}
	return s
}

// volumeID is the volume that addVolume adds.
const volumeID = "volume1"

// addVolume gives the job in webFile an unused volume.
func addVolume(t *testing.T, s *Service) {
	t.Helper()
	adoptVolume(t, s, volumeID, 0)
}

func isDenied(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == PermissionDenied
}

// requiredRoles has an entry for each operation of Service.
var requiredRoles = map[string]Role{
	"Agents": Read, "Cluster": Read, "Cron": Read, "Diff": Read, "Drains": Read, "Endpoints": Read, "History": Read,
	"JobConfig": Read, "JobStatus": Read, "Jobs": Read, "NewReader": Read, "Offers": Read, "Quotas": Read,
	"ResolveHosts": Read, "Subscribe": Read, "Task": Read, "TaskRuns": Read, "Tasks": Read, "Updates": Read, "Revisions": Read, "Usage": Read,
	"Volumes": Read, "Why": Read, "Inspect": Read,

	"CheckCreate": Deploy, "ControlCron": Deploy, "ControlUpdate": Deploy, "Create": Deploy, "Kill": Deploy,
	"Exec": Deploy, "KeepAlive": Deploy, "Logs": Deploy, "TaskQuotation": Deploy, "Propose": Deploy, "Remove": Deploy, "Restart": Deploy, "CancelRestart": Deploy, "Revert": Deploy, "Scale": Deploy, "Update": Deploy,
	"ConfirmVolumes": Deploy, "RemoveVolume": Deploy, "UseVolume": Deploy, "MeasureVolumes": Read,
	"DeploymentChanges": Deploy, "FinishDeployment": Deploy,

	"Activate": Admin, "AddPeer": Admin, "Backup": Admin, "Drain": Admin, "RemovePeer": Admin, "Restore": Admin, "SetQuota": Admin,
	"DiscoverAgents": Admin, "Reconcile": Admin, "SaveBackup": Admin, "SavedBackups": Admin, "Snapshot": Admin,
}

// callOperation calls a method of Service with valid arguments for the job in webFile, or else
// with zero values, and returns its error.
func callOperation(ctx context.Context, method reflect.Value, c Caller) error {
	known := []any{
		ctx, c, c.Principal, webKey, volumeID, []byte(webFile), new(bytes.Buffer), v1.Scale{Instances: 2},
		UpdateRequest{JobFile: []byte(webFile)}, fsm.Event{Killed: &fsm.Killed{Job: webKey}},
		fsm.UpdateControlled{Job: webKey}, fsm.CronControlled{Job: webKey}, v1.VolumeConfirmation{Job: string(webKey)},
		v1.DeploymentQuery{Jobs: []string{string(webKey)}}, v1.DeploymentFinish{Jobs: []v1.JobRevision{{Job: string(webKey)}}},
	}
	var args []reflect.Value
	for param := range method.Type().Ins() {
		arg := reflect.Zero(param)
		for _, value := range known {
			if reflect.TypeOf(value).AssignableTo(param) {
				arg = reflect.ValueOf(value)
			}
		}
		args = append(args, arg)
	}
	results := method.Call(args)
	err, _ := results[len(results)-1].Interface().(error)
	return err
}

// The transports check roles too, so only this test notices an operation that does not.
func TestEveryOperationIsAuthorized(t *testing.T) {
	public := []string{"Authenticate", "CheckInstanceCount", "ClusterName", "InvalidTokenLines", "Node", "RequiresTokens", "RunStream", "TokenRemedy"}
	s := newTestService(t)
	addVolume(t, s)
	for method := range reflect.TypeOf(s).Methods() {
		if slices.Contains(public, method.Name) {
			continue
		}
		required, listed := requiredRoles[method.Name]
		if !listed {
			t.Errorf("%s is missing from requiredRoles", method.Name)
			continue
		}
		operation := reflect.ValueOf(s).Method(method.Index)
		if err := callOperation(t.Context(), operation, caller(required-1)); !isDenied(err) {
			t.Errorf("%s with the %s role: got %v, want permission denied", method.Name, required-1, err)
		}
		if err := callOperation(t.Context(), operation, caller(required)); isDenied(err) {
			t.Errorf("%s with the %s role: %v", method.Name, required, err)
		}
	}
}

func TestProposeAuthorizesByEvent(t *testing.T) {
	s := newTestService(t)
	before := s.node.cursor()
	if _, err := s.Propose(t.Context(), caller(Deploy), fsm.Event{Drained: &fsm.Drained{Hosts: []string{"h"}}}); !isDenied(err) {
		t.Errorf("drain with the deploy role: got %v, want permission denied", err)
	}
	if _, err := s.Propose(t.Context(), caller(Admin), fsm.Event{Framework: &fsm.Framework{ID: "f"}}); err == nil {
		t.Error("an administrator could propose an internal event")
	}
	_, err := s.Propose(t.Context(), caller(Read), fsm.Event{Killed: &fsm.Killed{Job: webKey}})
	if !isDenied(err) || !strings.Contains(err.Error(), string(webKey)) {
		t.Errorf("kill with the read role: got %v, want permission denied for %s", err, webKey)
	}
	if after := s.node.cursor(); after != before {
		t.Errorf("rejected proposals caused %d events, want none", after-before)
	}
}

// Request IDs are stored in the log, so a retry must get the same one after an upgrade.
func TestRequestIDIsStable(t *testing.T) {
	c := caller(Admin)
	c.IdempotencyKey = "k1"
	got, err := requestID(newTestService(t).store, c, "remove node n")
	if want := "ada k1 bbe691e17f1f10c0"; got != want || err != nil {
		t.Errorf("requestID() = %q, %v; want %q", got, err, want)
	}
}
