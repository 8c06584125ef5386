package thrift

import (
	"cmp"
	"fmt"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// method is an RPC of Aurora's Thrift service.
type method struct {
	minRole service.Role
	serve   func(*call, thrift.TProtocol) error
}

// newMethod adapts a function that takes decoded arguments and sets its field of the result.
func newMethod[Args any](minRole service.Role, serve func(*call, Args, *result) error) method {
	return method{minRole, func(c *call, in thrift.TProtocol) error {
		var args Args
		if err := codec.Read(c.r.Context(), in, &args); err != nil {
			return fmt.Errorf("read the arguments: %w", err)
		}
		if err := c.visitor.Authorize(minRole, jobOfArgs(args)); err != nil {
			return codedError{codeAuthFailed, err}
		}
		return serve(c, args, &c.response.Result)
	}}
}

// jobOfArgs returns the job that a call changes, or NoJob. A token that is limited to job roles can
// change jobs only through calls whose arguments are listed here.
func jobOfArgs(args any) fsm.Key {
	switch a := args.(type) {
	case field1[wire.JobConfiguration]:
		return coreKey(cmp.Or(a.Value.Key, a.Value.TaskConfig.Job))
	case cronArgs:
		return coreKey(a.Job)
	case restartArgs:
		return coreKey(a.Job)
	case killArgs:
		return coreKey(a.Job)
	case addArgs:
		return coreKey(a.Like.Job)
	case startArgs:
		return coreKey(a.Request.Config.Job)
	case controlArgs:
		return coreKey(a.Key.Job)
	case rollbackArgs:
		return coreKey(a.Key.Job)
	case field1[updateKey]:
		return coreKey(a.Value.Job)
	}
	return service.NoJob
}

var methods = map[string]method{
	"getRoleSummary":         newMethod(service.Read, (*call).getRoleSummary),
	"getJobSummary":          newMethod(service.Read, (*call).getJobSummary),
	"getJobs":                newMethod(service.Read, (*call).getJobs),
	"getTasksStatus":         newMethod(service.Read, (*call).getTasksStatus),
	"getTasksWithoutConfigs": newMethod(service.Read, (*call).getTasksWithoutConfigs),
	"getPendingReason":       newMethod(service.Read, (*call).getPendingReason),
	"getConfigSummary":       newMethod(service.Read, (*call).getConfigSummary),
	"getQuota":               newMethod(service.Read, (*call).getQuota),
	"populateJobConfig":      newMethod(service.Read, (*call).populateJobConfig),
	"getJobUpdateSummaries":  newMethod(service.Read, (*call).getJobUpdateSummaries),
	"getJobUpdateDetails":    newMethod(service.Read, (*call).getJobUpdateDetails),
	"getJobUpdateDiff":       newMethod(service.Read, (*call).getJobUpdateDiff),
	"getTierConfigs":         newMethod(service.Read, (*call).getTierConfigs),
	"maintenanceStatus":      newMethod(service.Read, (*call).maintenanceStatus),

	"createJob":           newMethod(service.Deploy, (*call).createJob),
	"scheduleCronJob":     newMethod(service.Deploy, (*call).scheduleCronJob),
	"replaceCronTemplate": newMethod(service.Deploy, (*call).replaceCronTemplate),
	"descheduleCronJob":   newMethod(service.Deploy, (*call).descheduleCronJob),
	"startCronJob":        newMethod(service.Deploy, (*call).startCronJob),
	"restartShards":       newMethod(service.Deploy, (*call).restartShards),
	"killTasks":           newMethod(service.Deploy, (*call).killTasks),
	"addInstances":        newMethod(service.Deploy, (*call).addInstances),
	"startJobUpdate":      newMethod(service.Deploy, (*call).startJobUpdate),
	"pauseJobUpdate":      newMethod(service.Deploy, (*call).pauseJobUpdate),
	"resumeJobUpdate":     newMethod(service.Deploy, (*call).resumeJobUpdate),
	"abortJobUpdate":      newMethod(service.Deploy, (*call).abortJobUpdate),
	"rollbackJobUpdate":   newMethod(service.Deploy, (*call).rollbackJobUpdate),
	"pulseJobUpdate":      newMethod(service.Deploy, (*call).pulseJobUpdate),

	"setQuota":         newMethod(service.Admin, (*call).setQuota),
	"startMaintenance": newMethod(service.Admin, (*call).startMaintenance),
	"drainHosts":       newMethod(service.Admin, (*call).drainHosts),
	"slaDrainHosts":    newMethod(service.Admin, (*call).slaDrainHosts),
	"endMaintenance":   newMethod(service.Admin, (*call).endMaintenance),
	"snapshot":         newMethod(service.Admin, (*call).snapshot),
	"performBackup":    newMethod(service.Admin, (*call).performBackup),
	"listBackups":      newMethod(service.Admin, (*call).listBackups),

	"triggerExplicitTaskReconciliation": newMethod(service.Admin, (*call).reconcile),
	"triggerImplicitTaskReconciliation": newMethod(service.Admin, (*call).reconcile),
}

const recoveryHint = `; use "dewar cluster restore" to restore a backup in one step`

// unsupportedHints holds the end of the error message for each RPC that does not apply to
// Dewar.
var unsupportedHints = map[string]string{
	"stageRecovery": recoveryHint, "queryRecovery": recoveryHint, "deleteRecoveryTasks": recoveryHint, "commitRecovery": recoveryHint, "unloadRecovery": recoveryHint,

	"pruneTasks":     ": terminated tasks are pruned automatically",
	"forceTaskState": ": only Mesos determines the status of a task; use restartShards to replace a task, or killTasks to stop it",
}

// field1, field2 and setOf stand in for Aurora's many single-field structs.
type (
	field1[T any] struct {
		Value T `thrift:"1"`
	}
	field2[T any] struct {
		Value T `thrift:"2"`
	}
	setOf[T any] struct {
		Items []T `thrift:"1,set"`
	}
)

type response struct {
	Code   responseCode `thrift:"1"`
	Result result       `thrift:"3,optional"`
	Server struct {
		Cluster  string `thrift:"1"`
		StatsURL string `thrift:"3"`
	} `thrift:"5"`
	Details []field1[string] `thrift:"6"`
}

// result is a Thrift union: at most one field is set.
type result struct {
	Populated          *field2[wire.TaskConfig]      `thrift:"1"`
	Tasks              *field1[[]wire.ScheduledTask] `thrift:"3"`
	Jobs               *setOf[wire.JobConfiguration] `thrift:"4"`
	Quota              *quotaResult                  `thrift:"5"`
	Backups            *setOf[string]                `thrift:"6"`
	MaintenanceStarted *setOf[hostStatus]            `thrift:"7"`
	Drained            *setOf[hostStatus]            `thrift:"8"`
	Maintenance        *setOf[hostStatus]            `thrift:"10"`
	MaintenanceEnded   *setOf[hostStatus]            `thrift:"11"`
	Roles              *setOf[roleSummary]           `thrift:"17"`
	JobSummaries       *setOf[jobSummary]            `thrift:"18"`
	Configs            *field1[configSummary]        `thrift:"20"`
	Pending            *setOf[pendingReason]         `thrift:"21"`
	UpdateStarted      *startedUpdate                `thrift:"22"`
	Updates            *field1[[]updateSummary]      `thrift:"23"`
	UpdateDetails      *detailsResult                `thrift:"24"`
	Pulse              *field1[int]                  `thrift:"25"`
	Diff               *diffResult                   `thrift:"26"`
	Tiers              *tiersResult                  `thrift:"27"`
}
