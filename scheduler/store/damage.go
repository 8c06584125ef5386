package store

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// checkPresent returns an error if log.db is missing while vote.db exists. Otherwise an empty
// log would be created silently.
func (f *files) checkPresent() error {
	sizes := map[string]int64{}
	for _, name := range []string{"log.db", "vote.db"} {
		if info, err := os.Stat(f.path(name)); err == nil {
			sizes[name] = info.Size()
		} else if !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("open the store: %w", err)
		}
	}
	if sizes["vote.db"] > 0 && sizes["log.db"] == 0 {
		return f.damaged("log.db", errors.New("it is missing or empty"))
	}
	return nil
}

// fresh reports whether this node is new: no log entry and no snapshot. If it is not, and
// a file that the log depends on is missing or empty, it returns an error.
func (f *files) fresh() (bool, error) {
	snapshots, err := f.snapshots.List()
	if err != nil {
		return false, fmt.Errorf("look for snapshots: %w", err)
	}
	if f.snapshots.since == 0 && len(snapshots) == 0 {
		return true, nil
	}
	if _, err := f.vote.GetUint64([]byte("CurrentTerm")); err != nil {
		return false, f.damaged("vote.db", errors.New("it does not contain this node's vote"))
	}
	if f.snapshots.since > 1 && len(snapshots) == 0 {
		return false, f.damaged("snapshots", fmt.Errorf("the log begins with entry %d, and there is none of what led there", f.snapshots.since))
	}
	return false, nil
}

// checkEntries checks what the checksums of entries do not include. Some may be missing between
// the first and the last: raft leaves a gap when it gets a snapshot from the leader. It notices
// by itself if one is missing that comes after the snapshot.
func checkEntries(log raft.LogStore) error {
	first, err := log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	for i := last; i >= first; i-- { // from the end, because a damaged last index may be huge
		err := checkEntry(log, i)
		if gap := errors.Is(err, raft.ErrLogNotFound) && first < i && i < last; err != nil && !gap {
			return fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return nil
}

// checkEntry checks the index and the type of an entry. raft panics at a type that it does not
// know, and others would hide an event.
func checkEntry(log raft.LogStore, index uint64) error {
	var l raft.Log
	if err := log.GetLog(index, &l); err != nil {
		return err
	}
	if l.Index != index || index == 0 {
		return fmt.Errorf("it has the index %d", l.Index)
	}
	switch l.Type {
	case raft.LogCommand, raft.LogConfiguration:
	case raft.LogNoop, raft.LogBarrier:
		if len(l.Data) > 0 {
			return errors.New("it has something in it, and its type says that it is empty")
		}
	default:
		return fmt.Errorf("it has the unknown type %d", l.Type)
	}
	return nil
}

// damaged returns an error that says what to do about a damaged file; "" stands for the
// directory.
func (f *files) damaged(name string, err error) error {
	return fmt.Errorf("%s is damaged: %w. Nothing was changed. Set the directory aside; then let this node join the others anew, or start it empty and restore a backup", f.path(name), err)
}

// catchPanic calls read and returns a panic as an error. bbolt and raft panic on data that
// they cannot parse, and the kernel sends SIGBUS if a mapped file is shorter than
// expected. A damaged file is no bug of ours, so it must not end the program with a stack
// trace.
func catchPanic(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if what := recover(); what != nil {
			err = fmt.Errorf("a part of it cannot be read: %v", what)
		}
	}()
	return read()
}

// complete reads a whole database to check it. bbolt opens it only for the lock.
func complete(path string) error {
	var file *os.File
	defer func() {
		if file != nil { // after a panic, bbolt leaves the file locked and mapped
			unix.Flock(int(file.Fd()), unix.LOCK_UN)
			file.Close()
		}
	}()
	open := func(path string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(path, flag, mode)
		return file, err
	}
	return catchPanic(func() error {
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: patience, OpenFile: open})
		if err != nil {
			return err
		}
		info, err := file.Stat()
		if err == nil {
			err = checkPages(file, info.Size())
		}
		return errors.Join(err, db.Close())
	})
}
