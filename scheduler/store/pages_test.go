package store

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/dewarhq/dewar/test/support/soak"
)

// openUnsynced opens a log with fsync disabled.
func openUnsynced(t *testing.T, path string) *raftboltdb.BoltStore {
	t.Helper()
	log, err := raftboltdb.New(raftboltdb.Options{Path: path, NoSync: true, BoltOptions: &bbolt.Options{NoGrowSync: true, FreelistType: bbolt.FreelistMapType}})
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// A log with a flipped bit in the header or the first elements of a page, or in the name of a
// bucket, is either rejected, or has all its entries and is writable.
func TestDamagedPages(t *testing.T) {
	const entries = 8
	f := files{dir: t.TempDir()}
	path := f.path("log.db")
	log := openUnsynced(t, path)
	for i := range uint64(entries) {
		if err := log.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, 600)}); err != nil {
			t.Fatal(err)
		}
	}
	intact, err := os.ReadFile(path)
	if err = errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	readAndWrite := func() error {
		log := openUnsynced(t, path)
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
	rng := soak.NewRand(t)
	for offset := range intact {
		if offset%os.Getpagesize() >= 48 && !bytes.HasPrefix(intact[offset:], []byte("logs")) {
			continue
		}
		corrupted, bit := bytes.Clone(intact), rng.IntN(8)
		corrupted[offset] ^= 1 << bit
		if err := errors.Join(os.Remove(path), os.WriteFile(path, corrupted, 0o600)); err != nil {
			t.Fatal(err)
		}
		if verifyDB(path) != nil {
			continue
		}
		if err := catchPanic(readAndWrite); err != nil {
			t.Errorf("flipping bit %d of byte %d was not detected: %v", bit, offset, err)
		}
	}
}

// A log that was only appended to and truncated at both ends is never rejected.
func TestIntactPages(t *testing.T) {
	f := files{dir: t.TempDir()}
	path := f.path("log.db")
	first, next := uint64(1), uint64(1)
	rng := soak.NewRand(t)
	for range soak.Times(t, 100) {
		log := openUnsynced(t, path)
		var err error
		switch n := rng.Uint64N(next - first + 1); rng.IntN(8) {
		case 0:
			err = log.DeleteRange(0, first+n-1)
			first = first + n
		case 1:
			err = log.DeleteRange(next-n, next)
			next = next - n
		case 2:
			err = log.DeleteRange(0, next)
			first = next
		default:
			batch := make([]*raft.Log, rng.IntN(200))
			for i := range batch {
				batch[i] = &raft.Log{Index: next, Data: []byte(strings.Repeat("e", rng.IntN(1<<rng.IntN(15))))}
				next++
			}
			err = log.StoreLogs(batch)
		}
		if err = errors.Join(err, log.Close()); err != nil {
			t.Fatal(err)
		}
		if err := verifyDB(path); err != nil {
			t.Fatalf("verifyDB with entries %d to %d: %v", first, next-1, err)
		}
	}
}
