package supervisor

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// taskJournal is the task's journal and the machine that its records are applied to.
type taskJournal struct {
	*journal.Journal
	config  *Config
	machine *machine.Machine
	onFull  func(error) // called whenever records find no free space, even if they are then written

	// Journal size after the last compaction.
	compactRecords int
	compactBytes   int64
}

// snapshotPrefix is the prefix of every snapshot record.
var snapshotPrefix = []byte(`{"type":"snapshot`)

// openJournal opens the journal and replays it into a new machine. It returns an
// *unusableFileError if the task must be quarantined.
func openJournal(c *Config, t *launchedTask, onFull func(error)) (*taskJournal, error) {
	if err := checkJournal(c.Dir); err != nil {
		return nil, err
	}
	launch := t.Launch
	j := &taskJournal{config: c, machine: machine.NewForLaunch(&launch), onFull: onFull}
	var offset int64
	var replayErr error
	options := journal.Options{Sync: t.Sync, Reserve: journalReserve(&t.Task), Snapshot: j.briefSnapshot, Crash: c.Crash}
	file, err := journal.Open(c.Dir.Journal(), options, func(payload []byte) error {
		if replayErr = j.machine.Replay(payload); replayErr != nil {
			return replayErr
		}
		offset += journal.FrameSize + int64(len(payload))
		if bytes.HasPrefix(payload, snapshotPrefix) {
			j.compactRecords = j.compactRecords + 1
			j.compactBytes = offset
		}
		return nil
	})
	var damaged *journal.CorruptError
	switch {
	case replayErr != nil:
		return nil, &unusableFileError{name: "journal", err: fmt.Errorf("invalid journal record at offset %d: %w", offset, replayErr)}
	case errors.As(err, &damaged):
		return nil, &unusableFileError{name: "journal", err: damaged}
	case err != nil:
		return nil, err
	}
	if cut := file.Cut(); cut != nil {
		c.logf("removed an incomplete record (%d bytes at offset %d) from the journal: %s", cut.Bytes, cut.Offset, cut.Reason)
	}
	j.Journal = file
	return j, nil
}

// record atomically appends records to the journal and then applies them to the machine. A
// record that the machine would reject is never written, because it would make the journal
// unreadable. Each record must be legal in the current state, as the decisions from one Decide
// call are. The error wraps journal.ErrFull if they must wait for space; see write.
func (j *taskJournal) record(records ...machine.Record) error {
	at := now()
	payloads := make([][]byte, len(records))
	for i, r := range records {
		if err := j.machine.Validate(r); err != nil {
			return err
		}
		payloads[i] = machine.Encode(j.machine.Seq()+1+uint64(i), at, r)
	}
	j.config.crashPoint(fmt.Sprintf("before writing %T", records[0]))
	if err := j.write(records, payloads); err != nil {
		return fmt.Errorf("record %T: %w", records[0], err)
	}
	if !j.config.Callbacks.Contained && slices.ContainsFunc(records, mustSurviveCrash) { // a container is never resumed
		if err := j.Sync(); err != nil {
			j.config.logf("a host crash may lose the last records: %v", err) // the task must be able to stop regardless
		}
	}
	j.config.crashPoint(fmt.Sprintf("after writing %T", records[0]))
	for _, r := range records {
		if err := j.machine.Apply(at, r); err != nil {
			return fmt.Errorf("apply the recorded %T: %w", r, err)
		}
	}
	return nil
}

// mustSurviveCrash reports whether a record is synced even without Launch.Sync. These are the
// records whose loss in a power cut would revive what a user was told had stopped, or the reverse.
// None of them precedes the start of a new task's processes.
func mustSurviveCrash(r machine.Record) bool {
	switch r.(type) {
	case machine.KillRequested, machine.Finished, machine.StopRequested, machine.StartRequested, machine.RestartRequested:
		return true
	}
	return false
}

// compactAfterBytes is the growth after which the journal is compacted regardless of its record
// count.
const compactAfterBytes = 1 << 20

// compactIfDue compacts the journal if it has grown enough, and by at least the size of the
// last snapshot, since rewriting a large snapshot often costs more than it saves. On failure,
// the old journal stays in use and compaction is retried after further growth.
func (j *taskJournal) compactIfDue() {
	after := j.config.CompactAfter
	if after == 0 {
		after = DefaultCompactAfter
	}
	records := j.Records() - j.compactRecords
	size := j.Size() - j.compactBytes
	grownEnough := records > after || size > compactAfterBytes
	if !grownEnough || size <= j.compactBytes {
		return
	}
	payloads, err := j.snapshot()
	if err == nil {
		j.config.crashPoint("before compacting")
		err = j.Compact(payloads...)
		j.config.crashPoint("after compacting")
	}
	if err != nil && !errors.Is(err, journal.ErrFull) {
		j.config.logf("cannot compact the journal: %v", err)
	}
	j.compactRecords = j.Records()
	j.compactBytes = j.Size()
}

// snapshot returns the payloads of a compacted journal.
func (j *taskJournal) snapshot() ([][]byte, error) { return j.encodeSnapshot(j.machine.Snapshot()) }

// briefSnapshot returns the payloads of a journal that is compacted on a full disk.
func (j *taskJournal) briefSnapshot() ([][]byte, error) {
	return j.encodeSnapshot(j.machine.BriefSnapshot())
}

func (j *taskJournal) encodeSnapshot(records []machine.Record, err error) ([][]byte, error) {
	at := now()
	payloads := make([][]byte, len(records))
	for i, r := range records {
		payloads[i] = machine.Encode(j.machine.Seq(), at, r)
	}
	return payloads, err
}
