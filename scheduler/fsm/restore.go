package fsm

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// A backup lacks all that has happened since it was taken. Where acting on it could repeat work or lose
// data, the restored State is marked:
//
//	Task.FromBackup     its health is outdated, and it may have been launched or have exited
//	Cron.Restored       runs that were due until then may have run
//	State.Restored      instances may have volumes that the State lacks
//	Volume.FromBackup   its instance may have moved to another volume; see leader/volume_restored.go

// Restored marks a State that was restored from a backup, and so may lack volumes.
type Restored struct {
	Confirmed map[Slot]bool `json:"confirmed,omitempty"` // instances that may get new volumes
}

// MarkRestored prepares a State that was loaded from a backup for replacing the current one. now is
// the time of the restore, which only RestoreFormat and later ones record.
func MarkRestored(s *State, now time.Time) {
	if s.Format < VolumeFormat {
		return
	}
	s.markTasksFromBackup()
	s.markVolumesFromBackup()
	if s.Format >= RestoreFormat {
		s.markSchedulesFromBackup(now)
	}
}

// markVolumesFromBackup forgets the volumes that were being created or deleted, because they may hold
// data by now. Those that exist are adopted.
func (s *State) markVolumesFromBackup() {
	s.Restored = &Restored{}
	for id, old := range s.Volumes {
		if old.State != VolumeReady {
			s.storeVolume(id, nil)
			continue
		}
		v := *old
		v.Fresh = false
		v.FromBackup = s.Format >= RestoreFormat
		s.storeVolume(id, &v)
	}
}

// markSchedulesFromBackup keeps the cron runs that were queued in the backup, or have been due since,
// from starting.
func (s *State) markSchedulesFromBackup(now time.Time) {
	for key, old := range s.Jobs {
		if old.Cron == nil {
			continue
		}
		c := *old.Cron
		c.Restored = now
		if c.Waiting != nil {
			c.skipWaiting(wording.CodeRunBeforeRestore.With())
		}
		job := *old
		job.Cron = &c
		s.Jobs[key] = &job
	}
}

// HasUnknownResult reports whether a task of a cron run is from a backup, and its executor has not
// reported since. It may have succeeded, or a retry may have, so its instance must not run again.
func (s *State) HasUnknownResult(t *Task) bool {
	return s.Format >= RestoreFormat && t.FromBackup && t.Status != TaskFinished && s.Jobs[t.Job].Cron != nil
}
