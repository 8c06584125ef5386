package store

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/sandbox/disk"
)

const (
	// reservedBytes is how much disk space proposals leave free, because raft does not recover
	// well from failed writes.
	reservedBytes = 16 << 20
	// reservedInodes is enough for a snapshot, a backup and a new identity.
	reservedInodes = 8
	// rejectionTTL is how long the size of a rejected proposal counts as required. Without it,
	// a node with just over the reserve would look healthy while it rejects its events.
	rejectionTTL = time.Minute
)

// Disk describes the file system of a node's directory, in bytes.
type Disk struct {
	Free     int64 `json:"free"`
	Required int64 `json:"required"` // to record events

	// NoInodes is set if almost no file can be created. Free is 0 then.
	NoInodes bool `json:"no_inodes,omitempty"`
}

// Err returns ErrFull with the sizes if less is free than required. A nil Disk, whose space is
// unknown, has no error.
func (d *Disk) Err() error {
	if d == nil || d.Free >= d.Required {
		return nil
	}
	if d.NoInodes {
		return fmt.Errorf("%w (fewer than %d inodes free)", ErrFull, reservedInodes)
	}
	free := d.Free >> 20
	required := max(d.Required>>20, free+1) // rounding must not make them equal
	return fmt.Errorf("%w (%d MB free, %d MB required)", ErrFull, free, required)
}

// rejection records a proposal for which there was no space.
type rejection struct {
	bytes int
	at    time.Time
}

// disk returns the free space, and the space that a write of this size requires. It returns nil
// if the file system does not report it; then the write itself fails if there is a problem.
func (f *files) disk(bytes int) *Disk {
	space, err := disk.ReadSpace(f.dir)
	if err != nil {
		return nil
	}
	required := reservedBytes + 4*int64(bytes)
	if space.Inodes > 0 && space.FreeInodes >= 0 && space.FreeInodes < reservedInodes { // negative: too many for an int64
		return &Disk{Required: required, NoInodes: true}
	}
	return &Disk{Free: space.Free, Required: required}
}

// requireSpace returns ErrFull if a write of this many bytes would use the reserve.
func (f *files) requireSpace(bytes int) error { return f.disk(bytes).Err() }

// checkSpace is like files.requireSpace, but remembers a rejection for Disk.
func (s *Store) checkSpace(bytes int) error {
	disk := s.files.disk(bytes)
	err := disk.Err()
	if err != nil && disk.Free >= reservedBytes { // below the reserve, the size made no difference
		s.rejected.Store(&rejection{bytes, time.Now()})
	}
	return err
}

// Disk returns the disk space of this node, or nil if it is unknown.
func (s *Store) Disk() *Disk {
	if r := s.rejected.Load(); r != nil && time.Since(r.at) < rejectionTTL {
		return s.files.disk(r.bytes)
	}
	return s.files.disk(0)
}
