package service

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

func limitedCaller(jobRoles ...string) Caller {
	return Caller{Principal: Principal{Name: "ci", Role: Deploy, Authenticated: true, JobRoles: jobRoles}}
}

func TestEveryOperationLimitsTokens(t *testing.T) {
	s := newTestService(t)
	addVolume(t, s)
	for name, required := range requiredRoles {
		operation := reflect.ValueOf(s).MethodByName(name)
		if err := callOperation(t.Context(), operation, limitedCaller("api", "ww")); isDenied(err) != (required > Read) {
			t.Errorf("%s, which requires the %s role, with a token of another job role: %v", name, required, err)
		}
		if err := callOperation(t.Context(), operation, limitedCaller("api", "www")); isDenied(err) != (required > Deploy) {
			t.Errorf("%s, which requires the %s role, with a token of the job's role: %v", name, required, err)
		}
	}
}

func TestEveryJobFieldIsClassified(t *testing.T) {
	found := map[string]bool{}
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			visit(typ.Elem())
		case reflect.Struct:
			for f := range typ.Fields() {
				name := typ.Name() + "." + jsonName(f)
				if _, classified := ruleFor(typ, jsonName(f)); !classified && !f.Anonymous && jsonName(f) != "-" {
					t.Errorf("%s is not classified for tokens that are limited to roles; see limited_fields.go", name)
				}
				visited := found[name]
				found[name] = true
				if !visited && name != "Isolation.volumes" { // denied as a whole
					visit(f.Type)
				}
			}
		}
	}
	visit(reflect.TypeFor[task.Job]())
	for name := range restrictedFields {
		if !found[name] {
			t.Errorf("restrictedFields has %s, which does not exist", name)
		}
	}
	for owner, names := range allowedFields {
		for name := range strings.FieldsSeq(names) {
			if name = owner + "." + name; !found[name] || restrictedFields[name] != nil {
				t.Errorf("allowedFields has %s, which is restricted or does not exist", name)
			}
		}
	}
}

func TestUnclassifiedFieldIsDenied(t *testing.T) {
	type Task struct { // a later version of task.Task
		Name    string   `json:"name"`
		Devices []string `json:"devices"`
		Sysctls []string `json:"sysctls"`
	}
	var w fieldWalker
	w.walk(nil, reflect.ValueOf(Task{Name: "web", Devices: []string{"/dev/sda"}}))
	if got, want := listProblems(w.problems), "\n  devices is not allowed: it is not known to be safe"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// jobWith returns a file for the service www/prod/NAME with additional fields, each followed by a comma.
func jobWith(name, jobFields, taskFields, processFields string) []byte {
	if !strings.Contains(taskFields, "resources") {
		taskFields += "resources: {cpu: 1, ram: 64MB},"
	}
	if !strings.Contains(jobFields, "cron_schedule") {
		jobFields += "service: true,"
	}
	return fmt.Appendf(nil, "jobs: [{role: www, environment: prod, cluster: c, name: %s, %s task: {%s processes: [{%s name: p, cmdline: serve}]}}]",
		name, jobFields, taskFields, processFields)
}

func TestLimitedTokenFields(t *testing.T) {
	image := "image: 'redis@sha256:" + strings.Repeat("0f", 32) + "',"
	s := newTestService(t)
	for _, c := range []struct{ job, task, process, denied string }{
		{},
		{task: "user: www, nice: 5, oom_score_adj: 500, rlimits: {nofile: 65536}, cwd: /srv,", process: "user: www, secrets: {DB: db},"},
		{task: image + "isolation: {network: none, capabilities: [], read_only: [/etc]},"},
		{task: "isolation: {users: host, tmp: private}, notify: {command: page}, announce: {},", process: "checks: [{http: {port: 80}}],"},
		{job: "tier: preferred, sla_policy: {count: 1}, update_config: {canary: 1},"},

		{job: "sla_policy: {coordinator_url: 'http://sla.example/'},", denied: "sla_policy.coordinator_url"},
		{task: "user: root,", denied: "task.user"},
		{task: "user: 'www:docker',", denied: "task.user"},
		{task: "user: '{{mesos.instance}}',", denied: "task.user"},
		{process: "user: api,", denied: "task.processes[0].user"},
		{task: "no_new_privs: false,", denied: "task.no_new_privs"},
		{task: "isolation: {network: private},", denied: "task.isolation.network"},
		{task: "isolation: {network: private}, publish: {22: 80},", denied: "task.publish"},
		{task: "isolation: {volumes: [{source: /etc, target: /mnt}]},", denied: "task.isolation.volumes"},
		{task: "isolation: {rootfs: /srv/root},", denied: "task.isolation.rootfs"},
		{task: "isolation: {capabilities: [CAP_SETUID]},", denied: "task.isolation.capabilities"},
		{task: "isolation: {seccomp: none},", denied: "task.isolation.seccomp"},
		{task: "isolation: {users: host},", process: image, denied: "task.isolation.users"},
		{task: "image: /root/image.tar,", denied: "task.image"},
		{process: "image: /root/image.tar,", denied: "task.processes[0].image"},
		{task: "image: 'library//root/image.tar@sha256:" + strings.Repeat("0f", 32) + "',", denied: "task.image"},
		{task: "nice: -1,", denied: "task.nice"},
		{process: "oom_score_adj: 0,", denied: "task.processes[0].oom_score_adj"},
		{task: "rlimits: {rtprio: 1},", denied: "task.rlimits"},
		{process: "rlimits: {nproc: 100000},", denied: "task.processes[0].rlimits"},
		{task: "resources: {cpu: 1, ram: 64MB, swap: 1GB},", denied: "task.resources.swap"},
		{task: "resources: {cpu: 1, ram: 64MB, pids: 5000},", denied: "task.resources.pids"},
		{task: "resources: {cpu: 1, ram: 64MB, io: {weight: 101}},", denied: "task.resources.io.weight"},
		{task: "announce: {zk_path: /aurora/api/prod/api},", denied: "task.announce.zk_path"},
		{process: "secrets: {LD_LIBRARY_PATH: db},", denied: "task.processes[0].secrets"},
		{process: "secret_files: {_DEWAR_OUTER: db},", denied: "task.processes[0].secret_files"},
		{process: "checks: [{tcp: {socket: /run/docker.sock}}],", denied: "task.processes[0].checks[0].tcp.socket"},
		{process: "pre_stop: {http: {socket: /run/docker.sock, endpoint: /}},", denied: "task.processes[0].pre_stop.http.socket"},
	} {
		file := jobWith("new", c.job, c.task, c.process)
		if _, err := s.CheckCreate(caller(Deploy).Principal, file); err != nil {
			t.Errorf("%+v with an unlimited token: %v", c, err)
		}
		_, err := s.CheckCreate(limitedCaller("www").Principal, file)
		if c.denied == "" {
			if err != nil {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		_, createErr := s.Create(t.Context(), limitedCaller("www"), file)
		_, updateErr := s.Update(t.Context(), limitedCaller("www"), "www/prod/new", UpdateRequest{JobFile: file})
		for _, err := range []error{err, createErr, updateErr} {
			if !isDenied(err) || !strings.Contains(err.Error(), "\n  "+c.denied+" ") {
				t.Errorf("%+v: got %v, want permission denied for the field", c, err)
			}
		}
	}
}

func TestLimitedTokenCannotReusePrivilegedConfig(t *testing.T) {
	s, ctx, ci := newTestService(t), t.Context(), limitedCaller("www")
	expect := func(allowed bool) func(v1.Done, error) {
		return func(_ v1.Done, err error) {
			t.Helper()
			if allowed && err != nil || !allowed && (!isDenied(err) || !strings.Contains(err.Error(), "task.user")) {
				t.Fatalf("allowed should be %v, but the error is %v", allowed, err)
			}
		}
	}
	allow, reject := expect(true), expect(false)
	const db, backup fsm.Key = "www/prod/db", "www/prod/backup"
	plain := jobWith("db", "instances: 2,", "", "")

	allow(s.Create(ctx, caller(Deploy), jobWith("db", "instances: 2,", "user: root,", "")))
	reject(s.Scale(ctx, ci, db, v1.Scale{Instances: 3}))
	reject(s.Restart(ctx, ci, db, v1.Restart{}))
	_, err := s.Propose(ctx, caller(Deploy), fsm.Event{Restarted: &fsm.Restarted{Job: db, FollowsHealth: true}})
	allow(v1.Done{}, err)
	allow(s.CancelRestart(ctx, ci, db, v1.Reason{}))
	reject(s.Update(ctx, ci, db, UpdateRequest{JobFile: plain})) // a failure would roll it back

	allow(s.Update(ctx, caller(Deploy), db, UpdateRequest{JobFile: plain}))
	reject(s.ControlUpdate(ctx, ci, fsm.UpdateControlled{Job: db, Action: fsm.Rollback}))
	allow(s.ControlUpdate(ctx, ci, fsm.UpdateControlled{Job: db, Action: fsm.Pause}))
	allow(s.ControlUpdate(ctx, ci, fsm.UpdateControlled{Job: db, Action: fsm.Abort}))
	reject(s.Restart(ctx, ci, db, v1.Restart{})) // instance 1 has the old revision

	allow(s.Kill(ctx, ci, db, v1.Kill{}))
	reject(s.Restart(ctx, ci, db, v1.Restart{}))
	allow(s.Create(ctx, ci, plain))
	allow(s.Restart(ctx, ci, db, v1.Restart{}))

	allow(s.Create(ctx, caller(Deploy), jobWith("backup", "cron_schedule: '0 3 * * *',", "user: root,", "")))
	reject(s.ControlCron(ctx, ci, fsm.CronControlled{Job: backup, Action: fsm.CronStart}))
	allow(s.ControlCron(ctx, ci, fsm.CronControlled{Job: backup, Action: fsm.CronPause}))
	reject(s.ControlCron(ctx, ci, fsm.CronControlled{Job: backup, Action: fsm.CronResume}))
}

func TestEventHidesSecretsOfOtherJobs(t *testing.T) {
	failed := func(key fsm.Key, password string) *fsm.Task {
		return &fsm.Task{Job: key, Events: []fsm.Step{{Status: fsm.TaskFailed, Message: "postgres://u:" + password + "@db/shop"}}}
	}
	applied := store.AppliedEvent{Event: fsm.Event{Killed: &fsm.Killed{Job: webKey}}}
	applied.Tasks = []*fsm.Task{failed(webKey, "mine"), failed("api/prod/api", "theirs")}
	applied.Changes = []fsm.Change{{Job: "api/prod/api", Message: "postgres://u:theirs@db/shop"}}
	sub := Subscription{service: &Service{}, principal: limitedCaller("www").Principal}
	if got := fmt.Sprintf("%+v", sub.convertEvent(&applied)); !strings.Contains(got, "mine") || strings.Contains(got, "theirs") {
		t.Errorf("want only the secrets of role www in %s", got)
	}
}

// A volume outlives its job, whose configuration therefore cannot protect it.
func TestLimitedTokenCannotTakeVolumeOfAnotherUser(t *testing.T) {
	s, ctx, ci := newStorageService(t), t.Context(), limitedCaller("www")
	adoptVolume(t, s, "v1", 0)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	useVolume := func(taskFields string) {
		t.Helper()
		must(s.Create(ctx, caller(Deploy), webFileWith("", taskFields)))
		var id string
		s.store.View(func(state *fsm.State) { id = state.Instances[fsm.Slot{Job: webKey}].Task })
		must(s.store.Propose(ctx, fsm.Event{At: time.Now(), Assigned: &fsm.Assigned{Task: id, Agent: "a1", Host: "h1", Volumes: []string{"v1"}}}))
		must(s.Kill(ctx, ci, webKey, v1.Kill{}))
		must(s.store.Propose(ctx, fsm.Event{At: time.Now(), Reported: &fsm.Reported{Task: id, Agent: "a1", Status: fsm.TaskKilled}}))
		must(s.Remove(ctx, ci, webKey, ""))
	}
	plain := webFileWith("", dataStorage)

	useVolume("user: postgres, " + dataStorage)
	adoptVolume(t, s, "v1", 0) // an offer shows it again
	_, checkErr := s.CheckCreate(ci.Principal, plain)
	_, removeErr := s.RemoveVolume(ctx, ci, "v1", true)
	_, useErr := s.UseVolume(ctx, ci, "v1")
	_, createErr := s.Create(ctx, ci, plain)
	_, updateErr := s.Update(ctx, ci, webKey, UpdateRequest{JobFile: plain})
	for i, err := range []error{checkErr, removeErr, useErr, createErr, updateErr} {
		if !isDenied(err) || !strings.Contains(err.Error(), "volume v1") {
			t.Fatalf("request %d: got %v, want permission denied for the volume", i, err)
		}
	}
	must(s.CheckCreate(ci.Principal, webFileWith("", "storage: [{name: other, size: 1GB}]")))

	const otherOwner = "storage: [{name: data, size: 1GB, user: postgres}]"
	if _, err := s.CheckCreate(ci.Principal, webFileWith("", otherOwner)); !isDenied(err) || !strings.Contains(err.Error(), "task.storage[0].user") {
		t.Fatalf("got %v, want permission denied for the user of the storage", err)
	}
	useVolume(dataStorage)
	useVolume(otherOwner)
	if _, err := s.CheckCreate(ci.Principal, plain); !isDenied(err) {
		t.Fatalf("got %v, want permission denied for a volume that another user owns", err)
	}

	useVolume(dataStorage) // an unlimited token gives it to the role
	must(s.CheckCreate(ci.Principal, plain))
	must(s.RemoveVolume(ctx, ci, "v1", false))
}
