package supervisor

import (
	"context"
	"fmt"
	"os"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// writeFinalJournal replaces a quarantined task's journal with one that records its result. The
// task must have no processes left. A journal exists at all times, because a directory without
// one looks like a task that has not started.
func (q *quarantinedTask) writeFinalJournal() error {
	var payloads [][]byte
	at := now()
	for i, r := range q.finalRecords() {
		payloads = append(payloads, machine.Encode(uint64(i)+1, at, r))
	}
	return replaceJournal(q.Config, payloads)
}

// finalRecords returns the records of a task whose only event was a kill.
func (q *quarantinedTask) finalRecords() []machine.Record {
	reason := fmt.Sprintf("killed in quarantine: %v", q.cause)
	if q.kill.Reason != "" {
		reason = fmt.Sprintf("%s (%s)", reason, q.kill.Reason)
	}
	result := machine.Killed
	if q.kill.Lose {
		result = machine.Lost
	}
	return []machine.Record{
		machine.Created{ID: q.taskID(), Name: q.launch.Task.Name, Format: 1},
		machine.Attached{Pid: os.Getpid(), Version: q.Version, BootID: q.bootID},
		q.kill,
		machine.Cleaning{Result: result, Reason: reason, Deadline: now().Boot},
		machine.Clearing{},
		machine.Cleared{},
		machine.Finished{State: result, Reason: reason},
	}
}

// restartShim starts a new shim, whose supervisor quarantines the task again.
func (q *quarantinedTask) restartShim(ctx context.Context) error {
	return q.cleanup.restartShim(ctx, client.ListRuns(q.Dir))
}

// finishWithoutShim finishes a contained task whose shim has died.
func (q *quarantinedTask) finishWithoutShim(ctx context.Context) error {
	q.logf("the container's shim died; killing its remaining processes")
	if !journalFinished(q.Dir.Journal()) {
		if err := q.killAll(ctx, client.ListRuns(q.Dir)); err != nil {
			return err // not ErrShimLost: processes may remain
		}
		q.acceptKill(shimLostKill(), 0)
		if err := q.writeFinalJournal(); err != nil {
			q.logf("cannot record in the journal that the task is lost: %v", err)
		}
	}
	q.reportState()
	return q.cleanup.finishWithoutShim(ctx, q.handleRequestAfterFinish)
}
