package store

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	boltfault "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
)

// files are the files in a node's directory.
type files struct {
	dir       string
	log       *raftboltdb.BoltStore
	vote      *raftboltdb.BoltStore
	snapshots snapshots
}

// identity is the content of the file node. A node that has lost its directory gets a new
// identity, because it no longer knows for which node it has voted.
type identity struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster,omitempty"` // empty if the node has not joined a cluster yet
	Member  bool   `json:"member,omitempty"`  // whether the node has ever been a member of the cluster
}

const (
	// reserve is how much disk space proposals leave free, in bytes, because raft does
	// not recover well from failed writes.
	reserve = 16 << 20
	// voteSize is more than vote.db ever needs, in bytes.
	voteSize = 256 << 10
)

func openFiles(c *Config) (*files, error) {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the store's directory: %w", err)
	}
	f := &files{dir: c.Dir}
	if err := f.openAll(c); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

func (f *files) openAll(c *Config) (err error) {
	if err := f.checkPresent(); err != nil {
		return err
	}
	if f.log, err = f.open("log.db"); err != nil {
		return err
	}
	if err := catchPanic(func() error { return checkEntries(f.log) }); err != nil {
		return f.damaged("log.db", err)
	}
	if f.vote, err = f.open("vote.db"); err != nil {
		return err
	}
	if err := allocate(f.path("vote.db"), voteSize); err != nil {
		return err
	}
	return f.openSnapshots(c)
}

func (f *files) path(name string) string { return filepath.Join(f.dir, name) }

func (f *files) close() error {
	var errs []error
	for _, db := range []*raftboltdb.BoltStore{f.log, f.vote} {
		if db != nil {
			errs = append(errs, db.Close())
		}
	}
	return errors.Join(errs...)
}

// open checks and opens a database, which no other process may have open.
func (f *files) open(name string) (*raftboltdb.BoltStore, error) {
	path := f.path(name)
	if info, err := os.Stat(path); err == nil && info.Size() > 0 {
		if err := complete(path); errors.Is(err, boltfault.ErrTimeout) {
			return nil, f.taken()
		} else if err != nil {
			return nil, f.damaged(name, err)
		}
	}
	db, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{
		Timeout:      patience,
		FreelistType: bbolt.FreelistMapType,
	}})
	if errors.Is(err, boltfault.ErrTimeout) {
		return nil, f.taken()
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return db, nil
}

// patience is how long to wait until another process closes the files.
const patience = time.Second

func (f *files) taken() error {
	return fmt.Errorf("the store in %s is open in another process", f.dir)
}

// allocate reserves disk space for a file, if the file system supports it.
func allocate(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = unix.Fallocate(int(file.Fd()), 0, 0, size)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		err = nil
	}
	if err != nil {
		err = fmt.Errorf("make room for %s: %w", path, err)
	}
	return errors.Join(err, file.Close())
}

// room returns ErrFull if a write of this many bytes would use the reserve.
func (f *files) room(bytes int) error {
	var s unix.Statfs_t
	if err := unix.Statfs(f.dir, &s); err != nil {
		return nil // the write itself will fail if there is a problem
	}
	if free := int64(s.Bavail) * s.Bsize; free < reserve+4*int64(bytes) {
		return fmt.Errorf("%w of %s: %d MB", ErrFull, f.dir, free>>20)
	}
	return nil
}

// identity reads the node's identity. A fresh node gets a new one.
func (f *files) identity(name string, fresh bool) (identity, error) {
	var i identity
	text, err := os.ReadFile(f.path("node"))
	if errors.Is(err, os.ErrNotExist) {
		if !fresh {
			return i, f.damaged("node", errors.New("it is missing"))
		}
		i.ID = name + "-" + strings.ToLower(rand.Text()[:6])
		return i, f.identify(i)
	}
	if err != nil {
		return i, fmt.Errorf("read this node's identity: %w", err)
	}
	if err := json.Unmarshal(text, &i); err != nil || i.ID == "" {
		return i, f.damaged("node", errors.New("it has no identity"))
	}
	return i, nil
}

// identify writes the node's identity atomically.
func (f *files) identify(i identity) error {
	text, err := json.Marshal(i)
	if err != nil {
		return err
	}
	if err := safefile.Replace(f.path("node"), append(text, '\n'), 0o600, true); err != nil {
		return fmt.Errorf("write this node's identity: %w", err)
	}
	return nil
}
