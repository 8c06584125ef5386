package main

import (
	"errors"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// mostLog limits the size of brain.log; a full file is kept as brain.log.1.
const mostLog = 1 << 20

// cappedLog writes to stderr, a file of the task's, and limits its size. A panic is
// written there as well. The session and the supervisor both use it.
type cappedLog struct {
	mu   sync.Mutex
	path string
	size int64
}

// newSupervisorLog returns stderr unchanged unless it is the file at path.
func newSupervisorLog(path string) io.Writer {
	own, err := os.Stderr.Stat()
	if err != nil || !own.Mode().IsRegular() {
		return os.Stderr
	}
	if at, err := os.Lstat(path); err != nil || !os.SameFile(own, at) {
		return os.Stderr
	}
	return &cappedLog{path: path, size: own.Size()}
}

func (l *cappedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size += int64(len(line)); l.size > mostLog {
		l.size = int64(len(line))
		if err := l.replaceFile(); err != nil {
			l.size = mostLog / 2 // try again after writing half of the limit
		}
	}
	return os.Stderr.Write(line)
}

// replaceFile renames the full file and makes a new one stderr.
func (l *cappedLog) replaceFile() error {
	next := l.path + ".new"
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND|unix.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := errors.Join(os.Rename(l.path, l.path+".1"), os.Rename(next, l.path)); err != nil {
		return err
	}
	return unix.Dup3(int(f.Fd()), int(os.Stderr.Fd()), 0)
}
