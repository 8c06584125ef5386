package logs

import (
	"errors"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// SaveRemaining appends to a run's logs the data that was left in its pipes when its shim
// died, following the same rules as the shim. dir is the task directory. in holds the read ends
// of stdout and stderr, which SaveRemaining closes. All writers must have exited. The error
// describes what could not be written.
func SaveRemaining(dir string, spec *protocol.Spec, in [2]int) error {
	f := new(Forwarder)
	output := NewOutput()
	o := &output
	o.Config = NewConfig(spec)
	o.Streams[0].ReadEnd, o.Streams[1].ReadEnd = in[0], in[1]
	defer func() {
		for i := range o.Streams {
			sys.Close(o.Streams[i].ReadEnd)
			f.CloseStream(&o.Streams[i])
		}
	}()
	defer f.closePeek()
	taskDirFd, err := sys.OpenatZ(unix.AT_FDCWD, append([]byte(dir), 0), unix.O_PATH|syscall.O_DIRECTORY, 0)
	if err != nil {
		return sys.NewPathError("open task directory", dir, err)
	}
	defer sys.Close(taskDirFd)
	if o.Config.console {
		defer f.openConsole(o, taskDirFd)()
	}
	for i := range o.Streams {
		if err := o.Streams[i].resume(o, taskDirFd); err != nil {
			return err
		}
	}
	for i := range o.Streams {
		f.Drain(o, &o.Streams[i])
	}
	for i := range o.Streams {
		if st := &o.Streams[i]; st.unreportedDrops > 0 {
			return errors.New("append " + strconv.Itoa(int(st.unreportedDrops)) + " bytes to " + o.Config.Dir + "/" + st.name + ": " + st.dropErr.Error())
		}
	}
	return nil
}

// openConsole opens the task's console file for console output. A container has no such file,
// and its own console was lost with the shim.
func (f *Forwarder) openConsole(o *Output, taskDirFd int) (cleanup func()) {
	fd, err := sys.OpenatZ(taskDirFd, []byte(protocol.ConsoleName+"\x00"), syscall.O_WRONLY|syscall.O_APPEND|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	o.Config.console = err == nil
	for i := range f.console {
		f.console[i] = console{fd: fd, opened: true}
	}
	return func() { sys.Close(fd) }
}

// resume opens a log that a previous shim created.
func (st *Stream) resume(o *Output, taskDirFd int) error {
	st.uid, st.gid = o.Config.UID, o.Config.GID
	if !o.Config.file {
		return nil
	}
	dirFd, err := unix.FcntlInt(uintptr(taskDirFd), unix.F_DUPFD_CLOEXEC, 0)
	if err == nil {
		st.dir, err = openLogDir(dirFd, o.Config.Dir, o.Config.UID, o.Config.GID)
	}
	if err != nil {
		return err
	}
	if st.file, err = openExistingLog(st.dir, st.name, o.Config.UID); err != nil {
		return nil // the next write creates a new log
	}
	if err := st.refreshSize(); err != nil {
		return sys.NewPathError("stat log", o.Config.Dir+"/"+st.name, err)
	}
	st.lastByte = st.byteAt(st.size - 1)
	return nil
}
