package thrift

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/service"
)

var limitedJob = wire.JobKey{Role: "www", Environment: "prod", Name: "web"}

// limitedConfig returns a configuration of limitedJob with additional task fields.
func limitedConfig(password, taskFields string) wire.TaskConfig {
	data := fmt.Sprintf(`{"task": {%s "processes": [{"name": "p", "cmdline": "serve postgres://u:%s@db"}]}}`, taskFields, password)
	return wire.TaskConfig{
		Job: limitedJob, IsService: true, ExecutorConfig: wire.ExecutorConfig{Name: wire.Thermos, Data: data},
		Resources: wire.Resources{{NumCPUs: new(1.0)}, {RAMMB: new(int64(64))}, {DiskMB: new(int64(64))}},
	}
}

func requestFor(config wire.TaskConfig) updateRequest {
	return updateRequest{Config: config, Instances: 1, Settings: updateSettings{GroupSize: 1}}
}

// argsForLimitedJob returns the arguments of each method that is not about the whole cluster.
func argsForLimitedJob(update updateKey) map[string]any {
	config := limitedConfig("guess", "")
	job := field1[wire.JobConfiguration]{wire.JobConfiguration{TaskConfig: config, InstanceCount: 1}}
	role, query, none := field1[string]{"www"}, field1[taskQuery]{taskQuery{Role: "www"}}, struct{}{}
	add := addArgs{Count: 1}
	add.Like.Job = limitedJob
	return map[string]any{
		"getRoleSummary": none, "getTierConfigs": none, "maintenanceStatus": none, "getJobUpdateSummaries": none,
		"getJobSummary": role, "getJobs": role, "getQuota": role,
		"getTasksStatus": query, "getTasksWithoutConfigs": query, "getPendingReason": query,
		"getConfigSummary": field1[wire.JobKey]{limitedJob}, "getJobUpdateDetails": detailsArgs{Key: update},
		"getJobUpdateDiff": field1[updateRequest]{requestFor(config)},

		"populateJobConfig": job, "createJob": job, "scheduleCronJob": job, "replaceCronTemplate": job,
		"descheduleCronJob": cronArgs{limitedJob}, "startCronJob": cronArgs{limitedJob},
		"restartShards": restartArgs{[]int{0}, limitedJob}, "killTasks": killArgs{Job: limitedJob}, "addInstances": add,
		"startJobUpdate": startArgs{Request: requestFor(config)}, "pulseJobUpdate": field1[updateKey]{update},
		"pauseJobUpdate": controlArgs{Key: update}, "resumeJobUpdate": controlArgs{Key: update},
		"abortJobUpdate": controlArgs{Key: update}, "rollbackJobUpdate": rollbackArgs{Key: update},
	}
}

// callEveryMethod calls each method for limitedJob, which is being updated, and passes the
// responses to check.
func callEveryMethod(f fixture, token string, check func(name string, minRole service.Role, code responseCode, encoded string)) {
	update := f.call("deploy", "startJobUpdate", startArgs{Request: requestFor(limitedConfig("hunter2", ""))}, codeOK).UpdateStarted.Key
	for _, minRole := range []service.Role{service.Read, service.Deploy, service.Admin} { // read before anything changes
		for name, m := range methods {
			if m.minRole != minRole {
				continue
			}
			args, listed := argsForLimitedJob(update)[name]
			if !listed && minRole != service.Admin {
				f.Errorf("%s is missing from argsForLimitedJob", name)
			}
			if !listed {
				args = struct{}{}
			}
			r := f.send(token, name, args)
			encoded, err := codec.Marshal(r)
			must(f.T, err)
			check(name, minRole, r.Code, string(encoded))
		}
	}
}

func TestEveryMethodWithTokenOfAnotherRole(t *testing.T) {
	f := newFixture(t)
	callEveryMethod(f, "api", func(name string, minRole service.Role, code responseCode, encoded string) {
		if (code == codeAuthFailed) != (minRole > service.Read) || strings.Contains(encoded, "hunter2") {
			t.Errorf("%s, which requires the %s role: %s %q", name, minRole, codeNames[code], encoded)
		}
	})
	for pattern, route := range routes {
		method, path, _ := strings.Cut(pattern, " ")
		status, text := f.do("api", method, path, "")
		if (status == 401) != (route.minRole > service.Read) || strings.Contains(text, "hunter2") {
			t.Errorf("%s, which requires the %s role: %d %s", pattern, route.minRole, status, text)
		}
	}
	for _, applied := range f.store.Recent() {
		if applied.Event.By == "api" {
			t.Errorf("the token caused the event %+v", applied.Event)
		}
	}
}

func TestEveryMethodWithTokenOfTheJobsRole(t *testing.T) {
	showsSecret := map[string]bool{"getJobs": true, "getTasksStatus": true, "getConfigSummary": true, "getJobUpdateDetails": true}
	callEveryMethod(newFixture(t), "www", func(name string, minRole service.Role, code responseCode, encoded string) {
		if (code == codeAuthFailed) != (minRole > service.Deploy) || showsSecret[name] && !strings.Contains(encoded, "hunter2") {
			t.Errorf("%s, which requires the %s role: %s %q", name, minRole, codeNames[code], encoded)
		}
	})
}

func TestLimitedTokenCannotSubmitPrivilegedJob(t *testing.T) {
	withContainer := func(c wire.Container) wire.TaskConfig {
		config := limitedConfig("x", "")
		config.Container = c
		return config
	}
	native := limitedConfig("x", "")
	native.ExecutorConfig.Data = `{"dewar": "job", "placement": "spread", "task": {"name": "web", "user": "root",
		"resources": {"cpu": 1, "ram": 67108864}, "processes": [{"name": "p", "cmdline": "id"}]}}`
	f := newFixture(t)
	for _, c := range []struct {
		field  string
		config wire.TaskConfig
	}{
		{"task.user", native},
		{"task.isolation.volumes", withContainer(wire.Container{Mesos: &wire.MesosContainer{Volumes: []wire.Volume{{ContainerPath: "/mnt", HostPath: "/etc", Mode: 1}}}})},
		{"task.image", withContainer(wire.Container{Docker: &wire.DockerContainer{Image: "/root/image.tar"}})},
		{"task.image", withContainer(wire.Container{Docker: &wire.DockerContainer{Image: "0f0f0f"}})},
	} {
		for name, args := range map[string]any{
			"createJob":      field1[wire.JobConfiguration]{wire.JobConfiguration{TaskConfig: c.config, InstanceCount: 1}},
			"startJobUpdate": startArgs{Request: requestFor(c.config)},
		} {
			if r := f.send("www", name, args); r.Code != codeAuthFailed || !strings.Contains(fmt.Sprint(r.Details), c.field) {
				t.Errorf("%s with %s: %s %v", name, c.field, codeNames[r.Code], r.Details)
			}
		}
	}
}
