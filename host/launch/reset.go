package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Reset restarts from scratch a task that was stopped only by a host shutdown (see
// taskdir.StopRequest and machine.AfterShutdown): the next Wake starts its processes in the same
// sandbox, with the same ID, ports and bindings. It returns the errors of CheckOwner, or a
// *filelock.HeldError if a shim or supervisor is running. Reset is atomic: if interrupted, the task
// is either reset or still finished, and Reset can be retried.
func Reset(dir task.Dir) error {
	if err := replaceJournal(dir, true, (*machine.Machine).AfterShutdown); err != nil {
		return fmt.Errorf("restart task %s: %w", dir, err)
	}
	return nil
}

// ResetAtBoot is Reset for a task that is resumed after the host was down; see machine.AfterBoot.
func ResetAtBoot(dir task.Dir) error {
	if err := replaceJournal(dir, true, (*machine.Machine).AfterBoot); err != nil {
		return fmt.Errorf("restart task %s: %w", dir, err)
	}
	return nil
}

// KeepStopped marks a task that was stopped only by a host shutdown as permanently stopped, as
// if a user had killed it. reason may be empty. It returns the same errors as Reset.
func KeepStopped(dir task.Dir, reason string) error {
	keepEnded := func(m *machine.Machine, _ machine.Instant) ([]machine.Record, error) { return m.KeepEnded(reason) }
	if err := replaceJournal(dir, false, keepEnded); err != nil {
		return fmt.Errorf("mark task %s as permanently stopped: %w", dir, err)
	}
	return nil
}

// replaceJournal atomically replaces the journal of a finished task. restart means that the
// new journal makes the task active, so that it requires its volumes.
func replaceJournal(dir task.Dir, restart bool, makeRecords func(*machine.Machine, machine.Instant) ([]machine.Record, error)) error {
	if err := CheckOwner(dir); err != nil {
		return err
	}
	release, err := lockBoth(dir)
	if err != nil {
		return err
	}
	err = os.Remove(dir.Shutdown()) // first, or it would stop the task again
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = replaceJournalLocked(dir, restart, makeRecords)
	}
	return errors.Join(err, release())
}

func replaceJournalLocked(dir task.Dir, restart bool, makeRecords func(*machine.Machine, machine.Instant) ([]machine.Record, error)) error {
	l, err := taskdir.ReadLaunch(dir)
	if err != nil {
		return err
	}
	m := machine.NewForLaunch(&l)
	j, err := journal.Open(dir.Journal(), journal.Options{Sync: true}, m.Replay)
	if err != nil {
		return err
	}
	now := machine.Instant{Boot: proc.BootTime(), Wall: time.Now().UnixNano()}
	records, err := makeRecords(m, now)
	if err != nil {
		return errors.Join(err, j.Close())
	}
	if len(l.Task.Storage) > 0 && restart {
		release, err := reclaimVolumes(dir, &l)
		if err != nil {
			return errors.Join(err, j.Close())
		}
		defer release()
	}
	payloads := make([][]byte, len(records))
	for i, r := range records {
		payloads[i] = machine.Encode(m.Seq()+1, now, r)
	}
	return errors.Join(j.Compact(payloads...), j.Close())
}
