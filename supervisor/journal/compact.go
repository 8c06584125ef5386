package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Compact replaces the journal with one that contains only payloads. On success, they are
// durable. On error, the old journal stays in use, unless only the directory sync failed. It
// returns ErrFull if there is no space for the new file and its reserve.
func (j *Journal) Compact(payloads ...[]byte) error {
	frames, err := appendFrames(nil, payloads)
	if err != nil {
		return err
	}
	// Not safefile.Replace: the new file needs its reserve before the rename, and stays open.
	next := &Journal{path: j.path, sync: j.sync, reserve: j.reserve, cut: j.cut, crash: j.crash}
	next.file, err = openRegular(j.newPath(), os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		if isFull(err) {
			return j.wrapError("compact", err)
		}
		return fmt.Errorf("compact journal: %w", err)
	}
	j.crashPoint("made")
	if err := next.initialize(frames, len(payloads)); err != nil {
		return errors.Join(err, next.file.Close(), os.Remove(j.newPath()))
	}
	if err := os.Rename(j.newPath(), j.path); err != nil {
		return errors.Join(j.wrapError("compact", err), next.file.Close(), os.Remove(j.newPath()))
	}
	j.crashPoint("renamed")
	old := j.file
	next.snapshot = j.snapshot // only now, so that the compaction did not depend on the spare
	*j = *next
	return errors.Join(safefile.SyncDir(filepath.Dir(j.path)), old.Close())
}

// initialize writes the records to a new journal, allocates its reserve and syncs it.
func (j *Journal) initialize(frames []byte, records int) error {
	if _, err := j.file.WriteAt(frames, 0); err != nil {
		return j.wrapError("write compacted", err)
	}
	j.crashPoint("written")
	j.size = int64(len(frames))
	j.records = records
	if err := j.ensureReserve(0); err != nil {
		return err
	}
	j.crashPoint("reserved")
	if err := j.file.Sync(); err != nil {
		return j.wrapError("sync compacted", err)
	}
	j.crashPoint("synced")
	return nil
}

func (j *Journal) crashPoint(name string) {
	if j.crash != nil {
		j.crash(name)
	}
}
