package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Backup writes the whole state to w as JSON lines.
func (s *Service) Backup(p Principal, w io.Writer) error {
	if err := p.Authorize(Admin, NoJob); err != nil {
		return err
	}
	return s.store.Backup(w)
}

// Restore replaces the whole state with a backup. Restores run one at a time to bound memory use.
func (s *Service) Restore(ctx context.Context, p Principal, backup io.Reader) (v1.Cluster, error) {
	if err := s.authorizeOnLeader(p, Admin, NoJob); err != nil {
		return v1.Cluster{}, err
	}
	if !s.restoreMu.TryLock() {
		return v1.Cluster{}, errorf(Conflict, "", "another backup is being restored; wait for it to finish, and retry if necessary")
	}
	defer s.restoreMu.Unlock()
	if err := s.store.Restore(ctx, backup); err != nil {
		return v1.Cluster{}, restoreError(err)
	}
	Request{By: p.Name, Operation: "restore a backup"}.Log(s.config.Log)
	return s.Cluster(ctx, p)
}

// restoreError classifies a failed restore. Only a problem with the backup itself is the client's
// error.
func restoreError(err error) *Error {
	_, isFileError := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, store.ErrFull), errors.Is(err, syscall.ENOSPC):
		return wrapError(NoSpace, err)
	case errors.Is(err, store.ErrNotLeading), errors.Is(err, store.ErrUncertain):
		return wrapError(Unavailable, fmt.Errorf("%w; restore the backup again when the cluster has a leader", err))
	case isFileError:
		return wrapError(Internal, err)
	}
	return wrapError(Invalid, err)
}
