package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// QuarantinedJournal is the file name under which an unusable journal is kept.
const QuarantinedJournal = "journal.quarantined"

// replaceJournal replaces the journal with one containing payloads, and keeps the old one as
// QuarantinedJournal. It cannot use safefile.Replace: the old journal may be a directory, and
// completeJournalSwap must find it by name after a crash.
func replaceJournal(c *Config, payloads [][]byte) error {
	next := replacementPath(c)
	if err := writeJournal(next, payloads); err != nil {
		return err
	}
	backup := filepath.Join(string(c.Dir), QuarantinedJournal)
	if err := os.RemoveAll(backup); err != nil {
		return fmt.Errorf("back up the journal: %w", err)
	}
	if err := swapJournal(c, next, backup); err != nil {
		return fmt.Errorf("back up the journal: %w", err)
	}
	return nil
}

// completeJournalSwap renames the old journal to QuarantinedJournal if an earlier supervisor
// crashed before doing so.
func completeJournalSwap(c *Config) {
	backup := filepath.Join(string(c.Dir), QuarantinedJournal)
	if err := os.Rename(replacementPath(c), backup); err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.logf("cannot rename the damaged journal: %v", err)
	}
}

// replacementPath returns the path at which the new journal is written. The old journal may
// briefly be there too.
func replacementPath(c *Config) string { return c.Dir.Journal() + ".ended" }

// swapJournal moves the new journal into place and renames the old one, whatever its file type,
// to backup.
func swapJournal(c *Config, next, backup string) error {
	linkErr := os.Link(c.Dir.Journal(), backup)
	c.crashPoint("before replacing the journal")
	defer c.crashPoint("after replacing the journal")
	if linkErr == nil || errors.Is(linkErr, fs.ErrNotExist) {
		return os.Rename(next, c.Dir.Journal())
	}
	// Directories cannot be hard-linked.
	if err := unix.Renameat2(unix.AT_FDCWD, next, unix.AT_FDCWD, c.Dir.Journal(), unix.RENAME_EXCHANGE); err != nil {
		return errors.Join(linkErr, err)
	}
	c.crashPoint("between the journals")
	return os.Rename(next, backup)
}

// journalFinished reports whether a journal records that its task has finished. It does not
// need task.json.
func journalFinished(path string) bool {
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
		e, err := machine.Decode(payload)
		if err != nil {
			return false
		}
		if _, finished := e.Record.(machine.Finished); finished {
			return true
		}
	}
}

// writeJournal creates a journal containing payloads.
func writeJournal(path string, payloads [][]byte) error {
	if err := os.RemoveAll(path); err != nil {
		return fmt.Errorf("write the final journal: %w", err)
	}
	j, err := journal.Open(path, journal.Options{Sync: true}, nil)
	if err != nil {
		return err
	}
	return errors.Join(j.Append(journal.Reserve, payloads...), j.Release(), j.Close())
}
