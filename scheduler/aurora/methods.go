package aurora

import (
	"fmt"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api"
)

// method is one call of Aurora's service.
type method struct {
	may   api.Role
	serve func(*call, thrift.TProtocol) error
}

// with makes a method of a function that gets the arguments, and sets its field of the result.
func with[Args any](may api.Role, serve func(*call, Args, *result) error) method {
	return method{may, func(c *call, in thrift.TProtocol) error {
		var args Args
		if err := codec.Read(c.r.Context(), in, &args); err != nil {
			return fmt.Errorf("read the arguments: %w", err)
		}
		return serve(c, args, &c.response.Result)
	}}
}

var methods = map[string]method{
	"getRoleSummary":         with(api.Read, (*call).getRoleSummary),
	"getJobSummary":          with(api.Read, (*call).getJobSummary),
	"getJobs":                with(api.Read, (*call).getJobs),
	"getTasksStatus":         with(api.Read, (*call).getTasksStatus),
	"getTasksWithoutConfigs": with(api.Read, (*call).getTasksWithoutConfigs),
	"getPendingReason":       with(api.Read, (*call).getPendingReason),
	"getConfigSummary":       with(api.Read, (*call).getConfigSummary),
	"getQuota":               with(api.Read, (*call).getQuota),
	"populateJobConfig":      with(api.Read, (*call).populateJobConfig),
	"getJobUpdateSummaries":  with(api.Read, (*call).getJobUpdateSummaries),
	"getJobUpdateDetails":    with(api.Read, (*call).getJobUpdateDetails),
	"getJobUpdateDiff":       with(api.Read, (*call).getJobUpdateDiff),
	"getTierConfigs":         with(api.Read, (*call).getTierConfigs),
	"maintenanceStatus":      with(api.Read, (*call).maintenanceStatus),

	"createJob":           with(api.Deploy, (*call).createJob),
	"scheduleCronJob":     with(api.Deploy, (*call).scheduleCronJob),
	"replaceCronTemplate": with(api.Deploy, (*call).replaceCronTemplate),
	"descheduleCronJob":   with(api.Deploy, (*call).descheduleCronJob),
	"startCronJob":        with(api.Deploy, (*call).startCronJob),
	"restartShards":       with(api.Deploy, (*call).restartShards),
	"killTasks":           with(api.Deploy, (*call).killTasks),
	"addInstances":        with(api.Deploy, (*call).addInstances),
	"startJobUpdate":      with(api.Deploy, (*call).startJobUpdate),
	"pauseJobUpdate":      with(api.Deploy, (*call).pauseJobUpdate),
	"resumeJobUpdate":     with(api.Deploy, (*call).resumeJobUpdate),
	"abortJobUpdate":      with(api.Deploy, (*call).abortJobUpdate),
	"rollbackJobUpdate":   with(api.Deploy, (*call).rollbackJobUpdate),
	"pulseJobUpdate":      with(api.Deploy, (*call).pulseJobUpdate),

	"setQuota":         with(api.Admin, (*call).setQuota),
	"startMaintenance": with(api.Admin, (*call).startMaintenance),
	"drainHosts":       with(api.Admin, (*call).drainHosts),
	"slaDrainHosts":    with(api.Admin, (*call).slaDrainHosts),
	"endMaintenance":   with(api.Admin, (*call).endMaintenance),
}

const (
	backups    = ": dewar cluster backup writes a backup to a file of yours"
	recovery   = ": dewar cluster restore brings back a backup in one step"
	reconciles = ": it reconciles by itself, after each subscription and at intervals"
)

// instead ends the sentence for calls that have no meaning here.
var instead = map[string]string{
	"performBackup": backups, "listBackups": backups,
	"stageRecovery": recovery, "queryRecovery": recovery, "deleteRecoveryTasks": recovery, "commitRecovery": recovery, "unloadRecovery": recovery,
	"triggerExplicitTaskReconciliation": reconciles, "triggerImplicitTaskReconciliation": reconciles,

	"snapshot":       ": it shortens its log by itself",
	"pruneTasks":     ": it forgets ended tasks by itself, after two days at the latest",
	"forceTaskState": ": the status of a task is what Mesos reports; restartShards replaces a task, and killTasks ends it",
}

// first and second are structs with one field, of which Aurora has many.
type (
	first[T any] struct {
		Value T `thrift:"1"`
	}
	second[T any] struct {
		Value T `thrift:"2"`
	}
	setOf[T any] struct {
		Items []T `thrift:"1,set"`
	}
)

type response struct {
	Code   code   `thrift:"1"`
	Result result `thrift:"3,optional"`
	Server struct {
		Cluster  string `thrift:"1"`
		StatsURL string `thrift:"3"`
	} `thrift:"5"`
	Details []first[string] `thrift:"6"`
}

// result has at most one of its fields.
type result struct {
	Populated          *second[wire.TaskConfig]      `thrift:"1"`
	Tasks              *first[[]wire.ScheduledTask]  `thrift:"3"`
	Jobs               *setOf[wire.JobConfiguration] `thrift:"4"`
	Quota              *quotaResult                  `thrift:"5"`
	MaintenanceStarted *setOf[hostStatus]            `thrift:"7"`
	Drained            *setOf[hostStatus]            `thrift:"8"`
	Maintenance        *setOf[hostStatus]            `thrift:"10"`
	MaintenanceEnded   *setOf[hostStatus]            `thrift:"11"`
	Roles              *setOf[roleSummary]           `thrift:"17"`
	JobSummaries       *setOf[jobSummary]            `thrift:"18"`
	Configs            *first[configSummary]         `thrift:"20"`
	Pending            *setOf[pendingReason]         `thrift:"21"`
	UpdateStarted      *startedUpdate                `thrift:"22"`
	Updates            *first[[]updateSummary]       `thrift:"23"`
	UpdateDetails      *detailsResult                `thrift:"24"`
	Pulse              *first[int]                   `thrift:"25"`
	Diff               *diffResult                   `thrift:"26"`
	Tiers              *tiersResult                  `thrift:"27"`
}
