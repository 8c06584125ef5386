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

// growth is the number of bytes by which the file session may grow before it is compacted.
const growth = 256 << 10

// reserve is space that is kept free for a task's final records on a full disk.
const reserve = 128 << 10

// open reads the file session. A damaged file is renamed, and the session continues with what could
// be read.
func (b *executor) open() error {
	path := b.Supervisor.Dir.Session()
	var refused error
	j, err := journal.Open(path, journal.Options{Reserve: reserve}, func(payload []byte) error {
		refused = b.session.Replay(payload)
		return refused
	})
	if refused != nil || errors.As(err, new(*journal.Damaged)) {
		b.log("the session file is damaged and set aside, and the task's state is reported again: %v", err)
		j, err = b.replaceDamaged(path)
	}
	if err != nil {
		return err
	}
	if cut := j.Cut(); cut != nil {
		b.log("%d bytes at offset %d of the session were not a complete record and have been removed: %s", cut.Bytes, cut.Offset, cut.Reason)
	}
	b.journal, b.compacted = j, j.Size()
	return nil
}

// adopt continues a task that was launched here if the session's records of it are lost.
func (b *executor) adopt(ctx context.Context) {
	if b.session.State().Task != nil {
		return
	}
	l, err := b.launched()
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		b.log("there is a task here, but its id is unknown: %v", err)
		return
	}
	b.step(ctx, session.Adopted{Task: cmp.Or(l.KnownAs, l.ID)})
}

// replaceDamaged replaces a damaged file by a new one, and keeps the damaged one. If the process is killed
// meanwhile, one of the two exists.
func (b *executor) replaceDamaged(path string) (*journal.Journal, error) {
	b.session.ForgetLastStatus()
	// Not safefile.Replace: package journal writes the file, and the old one is kept.
	next, aside := path+".mended", path+".damaged"
	for _, old := range []string{next, aside} {
		if err := os.Remove(old); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("set the damaged session aside: %w", err)
		}
	}
	j, err := journal.Open(next, journal.Options{Reserve: -1}, nil)
	if err != nil {
		return nil, err
	}
	snapshot, _ := b.session.Snapshot()
	payload, err := session.Encode(now(), snapshot)
	if err == nil {
		err = j.Append(journal.Reserve, payload)
	}
	if err := errors.Join(err, j.Close()); err != nil {
		return nil, err
	}
	if err := errors.Join(os.Link(path, aside), os.Rename(next, path)); err != nil {
		return nil, fmt.Errorf("set the damaged session aside: %w", err)
	}
	return journal.Open(path, journal.Options{Reserve: reserve}, nil)
}

// record writes the records of a step. If the disk is completely full, the agent is told
// nevertheless, and a later executor process tells it once more.
func (b *executor) record(at machine.Instant, records []session.Record) {
	if len(records) == 0 {
		return
	}
	payloads := make([][]byte, len(records))
	var err error
	for i, r := range records {
		if payloads[i], err = session.Encode(at, r); err != nil {
			b.log("%v", err)
			return
		}
	}
	b.crash("before", records)
	if err := b.journal.Append(journal.Reserve, payloads...); err != nil {
		b.log("the session goes on without a record of it: %v", err)
	}
	b.crash("after", records)
}

func (b *executor) crash(when string, records []session.Record) {
	if b.Supervisor.Crash != nil {
		b.Supervisor.Crash(fmt.Sprintf("%s writing %T", when, records[0]))
	}
}

// compactIfDue compacts the file session when it has grown by growth, and at least doubled.
func (b *executor) compactIfDue() {
	if b.journal.Size()-b.compacted < max(growth, b.compacted) {
		return
	}
	snapshot, ok := b.session.Snapshot()
	if ok {
		payload, err := session.Encode(now(), snapshot)
		if err == nil {
			err = b.journal.Compact(payload)
		}
		if err != nil && !errors.Is(err, journal.ErrFull) {
			b.log("the session's file cannot be compacted: %v", err)
		}
	}
	b.compacted = b.journal.Size()
}

// close closes everything, and waits for it.
func (b *executor) close() error {
	if b.handle != nil {
		b.handle.close() // the error only says that it was told to end
	}
	b.partFromShim()
	return errors.Join(b.agent.Close(), b.journal.Close())
}
