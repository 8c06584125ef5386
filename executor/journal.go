package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// compactThreshold is the number of bytes by which the session file may grow before it is
// compacted.
const compactThreshold = 256 << 10

// reservedBytes is the space reserved for the records between two compactions on a full disk, and
// for the updates that the agent has not acknowledged meanwhile.
const reservedBytes = 40 << 10

func (e *executor) journalOptions() journal.Options {
	return journal.Options{Reserve: reservedBytes, Snapshot: e.snapshot}
}

// snapshot returns the payloads of a compacted session file.
func (e *executor) snapshot() ([][]byte, error) {
	snapshot, ok := e.session.Snapshot()
	if !ok {
		return nil, errors.New("it has records of a later release")
	}
	payload, err := session.Encode(now(), snapshot)
	return [][]byte{payload}, err
}

// openJournal replays the session file. A corrupt file is set aside, and the session continues
// with the records that were readable.
func (e *executor) openJournal() error {
	path := e.Supervisor.Dir.Session()
	var replayErr error
	j, err := journal.Open(path, e.journalOptions(), func(payload []byte) error {
		replayErr = e.session.Replay(payload)
		return replayErr
	})
	if replayErr != nil || errors.As(err, new(*journal.CorruptError)) {
		e.log("the session file is corrupt; moving it aside and reporting the task's status again: %v", err)
		j, err = e.replaceCorrupt(path)
	}
	if err != nil {
		return err
	}
	if cut := j.Cut(); cut != nil {
		e.log("removed an incomplete record (%d bytes at offset %d) from the session file: %s", cut.Bytes, cut.Offset, cut.Reason)
	}
	e.journal, e.compactedSize = j, j.Size()
	return nil
}

// adoptTask resumes a task that was launched here but whose session records are lost.
func (e *executor) adoptTask(ctx context.Context) {
	if e.session.State().Task != nil {
		return
	}
	l, err := e.readLaunch()
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		e.log("cannot adopt the task in this directory: %v", err)
		return
	}
	e.step(ctx, session.Adopted{Task: cmp.Or(l.KnownAs, l.ID)})
}

// replaceCorrupt replaces a corrupt session file with a new one, and keeps the corrupt one
// under another name. If the process is killed at any point, one of the two is in place. Records
// of a later release do not prevent this, although they are lost with the rest.
func (e *executor) replaceCorrupt(path string) (*journal.Journal, error) {
	e.session.ForgetLastStatus()
	// Not safefile.Replace: package journal writes the file, and the old one is kept.
	tmp, backup := path+".new", path+".damaged"
	for _, old := range []string{tmp, backup} {
		if err := os.Remove(old); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("move the corrupt session file aside: %w", err)
		}
	}
	j, err := journal.Open(tmp, journal.Options{Reserve: -1}, nil)
	if err != nil {
		return nil, err
	}
	payloads, err := e.snapshot()
	if err == nil {
		err = j.Append(journal.Reserve, payloads...)
	}
	if err := errors.Join(err, j.Close()); err != nil {
		return nil, err
	}
	if err := errors.Join(os.Link(path, backup), os.Rename(tmp, path)); err != nil {
		return nil, fmt.Errorf("move the corrupt session file aside: %w", err)
	}
	return journal.Open(path, e.journalOptions(), nil)
}

// writeRecords appends the records of a step to the journal. If that fails,
// the updates are still sent, and a later executor process sends them again.
func (e *executor) writeRecords(at machine.Instant, records []session.Record) {
	if len(records) == 0 {
		return
	}
	payloads := make([][]byte, len(records))
	var err error
	for i, r := range records {
		if payloads[i], err = session.Encode(at, r); err != nil {
			e.log("%v", err)
			return
		}
	}
	e.crashPoint("before", records)
	if err := e.writePayloads(payloads); err != nil {
		e.log("cannot write the session file; continuing without it: %v", err)
	}
	e.crashPoint("after", records)
}

// writePayloads stores records that the session has already applied. On a full disk, a snapshot
// takes their place from time to time, which refills the reserve.
func (e *executor) writePayloads(payloads [][]byte) error {
	err := e.journal.Append(journal.Ordinary, payloads...)
	if !errors.Is(err, journal.ErrFull) {
		return err
	}
	if e.journal.RecycleDue() && e.journal.Recycle() == nil {
		e.compactedSize = e.journal.Size()
		return nil
	}
	return e.journal.Append(journal.Reserve, payloads...)
}

// releaseIfSettled frees the journal's reserve once the session has ended, because the agent keeps the
// file for days. It must precede the actions that let the shim exit, which destroys the container.
func (e *executor) releaseIfSettled() {
	if !e.session.State().Settled {
		return
	}
	if err := e.journal.Release(); err != nil {
		e.log("%v", err)
	}
}

func (e *executor) crashPoint(when string, records []session.Record) {
	if e.Supervisor.Crash != nil {
		e.Supervisor.Crash(fmt.Sprintf("%s writing %T", when, records[0]))
	}
}

// compactIfDue compacts the session file once it has grown by compactThreshold and at least
// doubled.
func (e *executor) compactIfDue() {
	if e.journal.Size()-e.compactedSize < max(compactThreshold, e.compactedSize) {
		return
	}
	payloads, err := e.snapshot()
	if err == nil {
		err = e.journal.Compact(payloads...)
	}
	if err != nil && !errors.Is(err, journal.ErrFull) {
		e.log("cannot compact the session file: %v", err)
	}
	e.compactedSize = e.journal.Size()
}

// close stops the supervisor and closes the connections and the journal.
func (e *executor) close() error {
	if e.handle != nil {
		e.handle.close() // the error only reports the cancellation
	}
	e.disconnectShim()
	return errors.Join(e.agent.Close(), e.journal.Close())
}
