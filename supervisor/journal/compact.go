package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Compact replaces the journal with one that holds only these payloads. When it returns
// nil, they are on the disk. After an error the old journal stays in use, with one
// exception: if only the sync of the directory failed, the new journal is in use. The error
// is ErrFull if there is no room for the new file and its reserve.
func (j *Journal) Compact(payloads ...[]byte) error {
	frames, err := frame(nil, payloads)
	if err != nil {
		return err
	}
	// Not safefile.Replace: the new file needs its reserve before the rename, and stays open.
	next := &Journal{path: j.path, sync: j.sync, reserve: j.reserve, cut: j.cut, crash: j.crash}
	next.file, err = open(j.newPath(), os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		if isFull(err) {
			return j.failed("compact", err)
		}
		return fmt.Errorf("compact journal: %w", err)
	}
	j.step("made")
	if err := next.fill(frames, len(payloads)); err != nil {
		return errors.Join(err, next.file.Close(), os.Remove(j.newPath()))
	}
	if err := os.Rename(j.newPath(), j.path); err != nil {
		return errors.Join(j.failed("compact", err), next.file.Close(), os.Remove(j.newPath()))
	}
	j.step("renamed")
	old := j.file
	*j = *next
	return errors.Join(safefile.SyncDir(filepath.Dir(j.path)), old.Close())
}

// fill writes the records to a new journal, takes its reserve and syncs it.
func (j *Journal) fill(frames []byte, records int) error {
	if _, err := j.file.WriteAt(frames, 0); err != nil {
		return j.failed("write compacted", err)
	}
	j.step("written")
	j.size, j.records = int64(len(frames)), records
	if err := j.ensureReserve(0); err != nil {
		return err
	}
	j.step("reserved")
	if err := j.file.Sync(); err != nil {
		return j.failed("sync compacted", err)
	}
	j.step("synced")
	return nil
}

func (j *Journal) step(name string) {
	if j.crash != nil {
		j.crash(name)
	}
}
