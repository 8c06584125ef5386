package taskinfo

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

// A task from Aurora runs under Dewar's rules, not under an emulation of Thermos.
// docs/reference/aurora-compatibility.md lists the differences that can affect a job. These
// behaviors of Thermos are deliberately not reproduced, because they lose tasks or hide failures:
//
//	Thermos                                          Dewar
//	A crash of the executor or the checker loses     A new supervisor takes over, with the counters,
//	the task.                                        grace periods, snoozes and status updates.
//	finalization_wait restarts with the runner,      One recorded deadline survives a restart, and
//	and a kill always takes 60s.                     each kill has its own grace period.
//	Processes ignore SIGINT, SIGPIPE and SIGXFSZ,    Signals have their default action. Descriptors,
//	and inherit the agent's descriptors and umask.   umask, nice value and OOM score are set.
//	With piped logs (rotate, both), a grandchild     A run ends with its session. The log records
//	that holds the pipe keeps the run active.        how much output a full disk has cost.
//	After a full disk or a corrupt journal, the      Nothing new starts, but the task can be stopped.
//	task stays active forever.                       A corrupt journal is set aside and reported.
//	A child that holds the output of a shell check   A check is killed with all its children.
//	blocks all checks.
//	Checks follow redirects, even to other hosts.    They stay on the probed server.
//	An interval starts after each attempt.           It runs from start to start.
//	A snooze lasts indefinitely.                     One from "dewar snooze" expires.
//	Lifecycle requests follow only a kill or a       They precede every stop, and a 404 skips the
//	failed check, and wait even after a 404.         wait.
//	A second task for an executor is TASK_LOST.      It is TASK_FAILED.
//	The executor exits 5s after the last update.     It exits when the agent has acknowledged that.
//	An image must contain Python, and only           An image requires nothing, and every tag is
//	{{docker.image[name][tag]}} gets a digest.       resolved to a digest.
//	"thermos run" always exits with status 0.        The status reflects the result.

// isThrift reports whether data starts like a struct in Thrift's binary encoding: a type, then
// a small two-byte field ID. JSON never contains a zero byte.
func isThrift(data []byte) bool { return len(data) > 2 && data[1] == 0 }

// fromAurora converts the Aurora scheduler's task data to Dewar's. The job was not written for
// Dewar, so it keeps the privileges that it had under Thermos.
func (r *reader) fromAurora() ([]byte, error) {
	var assigned wire.AssignedTask
	if err := codec.Unmarshal(r.info.Data, &assigned); err != nil {
		return nil, fmt.Errorf("decode data as an Aurora AssignedTask: %w", err)
	}
	if c := assigned.Task.Container.Mesos; c != nil && c.Image.Docker.Name+c.Image.Appc.Name != "" {
		return nil, errors.New("under Aurora's scheduler, only Thermos supports Mesos images; add thermos_executor.pex to -thermos_executor_resources, or migrate the job with \"dewar job import\"")
	}
	assigned.Task.ExecutorConfig.Name = "" // accept any executor name
	a, err := assigned.Assignment()
	if err != nil {
		return nil, err
	}
	a.Task.NoNewPrivs = false
	if a.Service && a.Task.MayHaveTrailingSteps() {
		a.Task.Behaviors = append(a.Task.Behaviors, task.IgnoreTrailingSteps)
	}
	for _, res := range r.info.GetExecutor().GetResources() { // Thermos and its task shared one limit
		if limits := a.Task.Resources; res.Name == "mem" && limits != nil && limits.RAM > 0 {
			limits.RAM += max(0, megabytes(res.GetScalar().GetValue())-minRAM)
		}
	}
	return a.Encode()
}
