package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"golang.org/x/sys/unix"
)

// Quarantined is the name of the file that keeps a journal that could not be used.
const Quarantined = "journal.quarantined"

// replaceJournal replaces the journal, whatever is there, by one with these records.
// The old one is kept under the name Quarantined. safefile.Replace cannot do this: the old
// one may be a directory, and settleNames has to find it by name after a crash.
func replaceJournal(c *Config, payloads [][]byte) error {
	next := lastJournal(c)
	if err := writeJournal(next, payloads); err != nil {
		return err
	}
	aside := filepath.Join(string(c.Dir), Quarantined)
	if err := os.RemoveAll(aside); err != nil {
		return fmt.Errorf("set the journal aside: %w", err)
	}
	if err := exchange(c, next, aside); err != nil {
		return fmt.Errorf("set the journal aside: %w", err)
	}
	return nil
}

// settleNames gives the old journal the name Quarantined, if an earlier supervisor died
// before it could.
func settleNames(c *Config) {
	aside := filepath.Join(string(c.Dir), Quarantined)
	if err := os.Rename(lastJournal(c), aside); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.log("the damaged journal could not be renamed: %v", err)
	}
}

// lastJournal is the path at which the new journal is written. For a moment the old one
// may be there.
func lastJournal(c *Config) string { return c.Dir.Journal() + ".ended" }

// exchange moves the new journal to its place. What was there, of any file type, gets
// the name aside.
func exchange(c *Config, next, aside string) error {
	linked := os.Link(c.Dir.Journal(), aside)
	c.point("before replacing the journal")
	defer c.point("after replacing the journal")
	if linked == nil || errors.Is(linked, fs.ErrNotExist) {
		return os.Rename(next, c.Dir.Journal())
	}
	// A directory cannot have a hard link.
	if err := unix.Renameat2(unix.AT_FDCWD, next, unix.AT_FDCWD, c.Dir.Journal(), unix.RENAME_EXCHANGE); err != nil {
		return errors.Join(linked, err)
	}
	c.point("between the journals")
	return os.Rename(next, aside)
}

// isOver reports whether a journal records the end of a task. It does not need
// task.json.
func isOver(path string) bool {
	r, err := journal.NewReader(path)
	if err != nil {
		return false
	}
	defer r.Close()
	for {
		payload, err := r.Next()
		if err != nil {
			return false
		}
		if e, err := machine.Decode(payload); err != nil {
			return false
		} else if _, finished := e.Record.(machine.Finished); finished {
			return true
		}
	}
}

// writeJournal writes a new journal with these records.
func writeJournal(path string, payloads [][]byte) error {
	if err := os.RemoveAll(path); err != nil {
		return fmt.Errorf("write the last journal: %w", err)
	}
	j, err := journal.Open(path, journal.Options{Sync: true}, nil)
	if err != nil {
		return err
	}
	return errors.Join(j.Append(journal.Reserve, payloads...), j.Release(), j.Close())
}
