package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// An instance may have moved to another volume since a backup was taken. The restored State then has the
// outdated volume, and Mesos reveals the newer one only in an offer, which cannot come while a task uses
// it. So a task is not placed on a volume that is FromBackup until every other volume has had the chance
// to appear, and a user must choose if one does:
//
//	0:00  the restored State has volume a on host1; the master reports an unrecorded task of the instance on host2
//	0:05  that task has been killed, and host1 offers a, but the next task waits for host2
//	0:06  host2 offers volume b, which is adopted; the task waits for "dewar volume use"
//
// A volume on a host that is unreachable throughout cannot be found.

// possibleWriter is an unrecorded task, which may have a volume that the State lacks.
type possibleWriter struct {
	agent string
	ended time.Time // when it was reported as terminated or unreachable; zero while it runs
}

// trackPossibleWriter records a report about a task that the State does not have.
func (l *Leader) trackPossibleWriter(now time.Time, r fsm.Reported) {
	if l.state.Tasks[r.Task] != nil {
		return
	}
	stem := fsm.IDStem(r.Task)
	writers := l.possibleWriters[stem]
	writer, known := writers[r.Task]
	switch {
	case r.Status.Active() && r.Status != fsm.TaskPartitioned:
		writer = possibleWriter{agent: r.Agent}
	case known && writer.ended.IsZero():
		writer.ended = now
		l.recheckAt(now, now.Add(offerSettleTime))
	default:
		return
	}
	makemap.IfNil(&writers)
	writers[r.Task] = writer
	makemap.IfNil(&l.possibleWriters)
	l.possibleWriters[stem] = writers
}

// awaitedWriter returns a possible writer of an instance that still runs, or whose resources may not have been
// offered since it ended. The ID is empty if there is none.
func (l *Leader) awaitedWriter(now time.Time, slot fsm.Slot) (id string, _ possibleWriter) {
	writers := l.possibleWriters[fsm.IDStem(fsm.FormatTaskID(slot, ""))]
	for _, id := range slices.Sorted(maps.Keys(writers)) {
		w := writers[id]
		// The first offer after the exit may have been made before it.
		hasSettled := !w.ended.IsZero() && now.Sub(w.ended) >= offerSettleTime
		if !hasSettled || l.agents[w.agent].Offered.Before(w.ended) {
			return id, w
		}
	}
	return "", possibleWriter{}
}

// isFromBackup reports whether any volume of the set is FromBackup.
func isFromBackup(set fsm.VolumeSet) bool {
	return slices.ContainsFunc(set.Volumes, func(v *fsm.Volume) bool { return v != nil && v.FromBackup })
}

// findRival returns the first volume of the set that has a rival, and that rival, or nil.
func findRival(is fsm.InstanceStorage, set fsm.VolumeSet) (restored, rival *fsm.Volume) {
	for _, v := range set.Volumes {
		if v == nil {
			continue
		}
		if other := is.Rival(v); other != nil {
			return v, other
		}
	}
	return nil, nil
}

// mayBeOutdated reports whether a pending task must wait before it is placed on a set that isFromBackup. If time
// or offers can end the wait, it schedules a recheck.
func (r *volumeReconciler) mayBeOutdated(now time.Time, t *fsm.Task, set fsm.VolumeSet) bool {
	l := r.l
	if _, rival := findRival(fsm.StorageOf(l.state, t.Slot()), set); rival != nil {
		return true
	}
	if surveyed := l.subscribedAt.Add(surveyDuration); now.Before(surveyed) {
		l.recheckAt(now, surveyed)
		return true
	}
	id, writer := l.awaitedWriter(now, t.Slot())
	if !writer.ended.IsZero() && !l.agents.isLost(writer.agent) {
		l.recheckAt(now, now.Add(offerSettleTime)) // its host's last offer may have been declined
	}
	return id != ""
}

// explainOutdated returns a cause if mayBeOutdated is true for a pending task.
func (r *volumeReconciler) explainOutdated(now time.Time, t *fsm.Task, set fsm.VolumeSet) v1.Cause {
	l := r.l
	if !isFromBackup(set) {
		return v1.Cause{}
	}
	if v, rival := findRival(fsm.StorageOf(l.state, t.Slot()), set); rival != nil {
		return Causef(v1.CauseVolumeAmbiguous, `a backup was restored, so it is not known whether storage %s has its current data in %s on %s or in %s on %s; choose one with "dewar volume use ID"`,
			v.Name, v.ID, v.Host, rival.ID, rival.Host)
	}
	const prefix = "a backup was restored, so the instance may have a newer volume than %s on %s; "
	home := set.Home
	id, writer := l.awaitedWriter(now, t.Slot())
	switch {
	case id != "" && writer.ended.IsZero():
		return Causef(v1.CauseVolumeRestored, prefix+"waiting for its task %s, which the backup lacks, to exit", home.Name, home.Host, id)
	case id != "":
		return Causef(v1.CauseVolumeRestored, prefix+"waiting for an offer from %s, which ran its task %s; if that host is lost, %q starts the instance anyway",
			home.Name, home.Host, cmp.Or(l.AgentHost(writer.agent), "agent "+writer.agent), id, Advise("volume use", home.ID))
	case now.Sub(l.subscribedAt) < surveyDuration:
		return Causef(v1.CauseVolumeRestored, prefix+"waiting for the hosts to offer their volumes", home.Name, home.Host)
	}
	return v1.Cause{}
}
