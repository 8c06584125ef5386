package journal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// A Cut describes the torn tail that Open removed from a journal.
type Cut struct {
	Offset  int64 // where the torn tail began
	Bytes   int64 // its length
	Reason  string
	SaveErr error // set if the tail could not be saved completely in <path>.cut
}

// Cut returns the tail that Open removed, or nil.
func (j *Journal) Cut() *Cut { return j.cut }

// replay calls fn with every payload and truncates a torn tail.
func (j *Journal) replay(fn func(payload []byte) error) error {
	s := &scanner{src: j.file}
	for {
		payload, err := s.next()
		if err != nil {
			return j.finishReplay(s.off, err)
		}
		if fn != nil {
			if err := fn(payload); err != nil {
				return fmt.Errorf("replay record %d of journal %s: %w", j.records, j.path, err)
			}
		}
		j.size = s.off
		j.records++
	}
}

// finishReplay handles the error that stopped replay at an offset. It returns nil at the end of
// the file and after a repair.
func (j *Journal) finishReplay(offset int64, err error) error {
	var invalid *invalidRecordError
	switch {
	case err == io.EOF:
		return nil
	case errors.As(err, &invalid):
		return j.repair(offset, invalid)
	}
	return fmt.Errorf("read journal: %w", err)
}

// repair truncates a torn tail, or returns a *CorruptError if the file is corrupt. A journal with a
// spare keeps its padding: truncating would free blocks that a full disk does not give back.
func (j *Journal) repair(offset int64, invalid *invalidRecordError) error {
	padding, err := allZero(j.file, offset)
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if padding && j.snapshot != nil {
		return nil
	}
	reason, err := corruptionReason(j.file, offset, invalid)
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if reason == "" && offset == 0 && !padding {
		reason = invalid.reason + " in the first record"
	}
	if reason != "" {
		return &CorruptError{Path: j.path, Offset: offset, Reason: reason}
	}
	info, err := j.file.Stat()
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	j.cut = &Cut{Offset: offset, Bytes: info.Size() - offset, Reason: invalid.reason}
	j.cut.SaveErr = j.saveTail(offset)
	if err := j.file.Truncate(offset); err != nil {
		return fmt.Errorf("truncate the incomplete tail of journal: %w", err)
	}
	if err := j.file.Sync(); err != nil {
		return fmt.Errorf("truncate the incomplete tail of journal: %w", err)
	}
	return nil
}

// corruptionReason explains why an invalid record is not just a torn tail. It returns "" if no
// valid record follows.
func corruptionReason(src io.ReaderAt, offset int64, invalid *invalidRecordError) (string, error) {
	next, ok, err := findRecord(src, offset+1)
	if err != nil || !ok {
		return "", err
	}
	return fmt.Sprintf("%s, followed by a valid record at offset %d", invalid.reason, next), nil
}

// saveTail copies the torn tail to <path>.cut, up to the maximum record size.
func (j *Journal) saveTail(offset int64) error {
	path := j.path + ".cut"
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return fmt.Errorf("save the incomplete tail: %w", err)
	}
	_, err = io.Copy(out, io.NewSectionReader(j.file, offset, FrameSize+MaxPayload))
	if err = errors.Join(err, out.Close()); err != nil {
		return fmt.Errorf("save the incomplete tail to %s: %w", path, err)
	}
	return nil
}
