package store

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/dewarhq/dewar/test/soak"
)

// unsynced opens a log whose writes do not wait for the disk.
func unsynced(t *testing.T, path string) *raftboltdb.BoltStore {
	t.Helper()
	log, err := raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true, BoltOptions: &bbolt.Options{NoGrowSync: true, FreelistType: bbolt.FreelistMapType}})
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// A log with a flipped bit in the header or the first elements of a page, or in the name of a
// bucket, is refused, or has all its entries and can be written to.
func TestDamagedPages(t *testing.T) {
	const entries = 8
	f := files{dir: t.TempDir()}
	path := f.path("log.db")
	log := unsynced(t, path)
	for i := range uint64(entries) {
		if err := log.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, 600)}); err != nil {
			t.Fatal(err)
		}
	}
	sound, err := os.ReadFile(path)
	if err = errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	use := func() error {
		log := unsynced(t, path)
		if catchPanic(func() error { return checkEntries(log) }) != nil {
			return log.Close()
		}
		for i := range uint64(entries) {
			if err := errors.Join(log.GetLog(i+1, &raft.Log{}), log.StoreLog(&raft.Log{Index: entries + i + 1})); err != nil {
				return err
			}
		}
		return errors.Join(log.DeleteRange(1, entries), log.Close())
	}
	for at := range sound {
		if at%os.Getpagesize() >= 48 && !bytes.HasPrefix(sound[at:], []byte("logs")) {
			continue
		}
		text, bit := bytes.Clone(sound), rand.N(8)
		text[at] ^= 1 << bit
		if err := errors.Join(os.Remove(path), os.WriteFile(path, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		if complete(path) != nil {
			continue
		}
		if err := catchPanic(use); err != nil {
			t.Errorf("bit %d of byte %d was not noticed: %v", bit, at, err)
		}
	}
}

// No log is refused that has only grown, and was shortened at both ends.
func TestSoundPages(t *testing.T) {
	f := files{dir: t.TempDir()}
	path := f.path("log.db")
	first, next := uint64(1), uint64(1)
	for range soak.Times(t, 100) {
		log := unsynced(t, path)
		var err error
		switch some := rand.N(next - first + 1); rand.N(8) {
		case 0:
			err, first = log.DeleteRange(0, first+some-1), first+some
		case 1:
			err, next = log.DeleteRange(next-some, next), next-some
		case 2:
			err, first = log.DeleteRange(0, next), next
		default:
			batch := make([]*raft.Log, rand.N(200))
			for i := range batch {
				batch[i] = &raft.Log{Index: next, Data: []byte(strings.Repeat("e", rand.N(1<<rand.N(15))))}
				next++
			}
			err = log.StoreLogs(batch)
		}
		if err = errors.Join(err, log.Close()); err != nil {
			t.Fatal(err)
		}
		if err := complete(path); err != nil {
			t.Fatalf("with the entries %d to %d: %v", first, next-1, err)
		}
	}
}
