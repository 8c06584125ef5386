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

	// Journal size after the last compaction.
	compactRecords int
	compactBytes   int64
}

// snapshotPrefix is the prefix of every snapshot record.
var snapshotPrefix = []byte(`{"type":"snapshot`)

// openJournal opens the journal and replays it into a new machine. It returns an
// *unusableFileError if the task must be quarantined.
func openJournal(c *Config, t *launchedTask) (*taskJournal, error) {
	if err := checkJournal(c.Dir); err != nil {
		return nil, err
	}
	launch := t.Launch
	j := &taskJournal{config: c, machine: machine.NewForLaunch(&launch)}
	var offset int64
	var replayErr error
	file, err := journal.Open(c.Dir.Journal(), journalOptions(t), func(payload []byte) error {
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

// reservePerProcess is each process's share of the journal's reserve. A full disk must not
// prevent recording its verdict, the steps of its stop, and its exit.
const reservePerProcess = 4 << 10

func journalOptions(t *launchedTask) journal.Options {
	const base, maxReserve = 64 << 10, 8 << 20
	return journal.Options{Sync: t.Sync, Reserve: min(base+reservePerProcess*int64(len(t.processes)), maxReserve)}
}

// record atomically appends records to the journal and then applies them to the machine. A
// record that the machine would reject is never written, because it would make the journal
// unreadable. Each record must be legal in the current state, as the decisions from one Decide
// call are. The error wraps journal.ErrFull if space is exhausted.
func (j *taskJournal) record(space journal.Space, records ...machine.Record) error {
	at := now()
	payloads := make([][]byte, len(records))
	for i, r := range records {
		if err := j.machine.Validate(r); err != nil {
			return err
		}
		payloads[i] = machine.Encode(j.machine.Seq()+1+uint64(i), at, r)
	}
	j.config.crashPoint(fmt.Sprintf("before writing %T", records[0]))
	if err := j.Append(space, payloads...); err != nil {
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

// snapshot returns the records of a compacted journal.
func (j *taskJournal) snapshot() ([][]byte, error) {
	records, err := j.machine.Snapshot()
	at := now()
	payloads := make([][]byte, len(records))
	for i, r := range records {
		payloads[i] = machine.Encode(j.machine.Seq(), at, r)
	}
	return payloads, err
}
