package taskdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// taskReader incrementally reads a task's journal and folds it into a state machine.
type taskReader struct {
	dir         task.Dir
	launch      *task.Launch
	launchErr   error // why launch is nil
	reader      *journal.Reader
	machine     *machine.Machine
	journalErr  error // the journal contains an invalid record
	readErr     error // the journal is currently unreadable
	reportedSeq uint64
	tornBytes   int64

	launchDigest, journalDigest digest // of task.json and the folded records; see resume
}

func newTaskReader(dir task.Dir) *taskReader {
	r := &taskReader{dir: dir}
	r.loadLaunch()
	return r
}

// loadLaunch reads task.json and restarts the fold, which depends on it.
func (r *taskReader) loadLaunch() {
	r.launch, r.launchErr = r.readLaunch()
	r.close()
	r.reset()
}

// reset returns to the state before the first record.
func (r *taskReader) reset() {
	r.machine = machine.NewForLaunch(cmp.Or(r.launch, &task.Launch{}))
	r.journalErr = nil
	r.tornBytes = 0
	r.journalDigest = digest{}
}

func readLaunchFile(dir task.Dir) ([]byte, error) {
	const maxSize = 256 << 20
	data, _, err := safefile.Read(string(dir), dir.TaskJSON(), maxSize)
	return data, err
}

// ReadLaunch reads only the task.json of a task.
func ReadLaunch(dir task.Dir) (task.Launch, error) {
	data, err := readLaunchFile(dir)
	if err != nil {
		return task.Launch{}, err
	}
	return task.ReadLaunch(data)
}

func (r *taskReader) readLaunch() (*task.Launch, error) {
	data, err := readLaunchFile(r.dir)
	if err != nil {
		r.launchDigest = digest{}
		return nil, err
	}
	r.launchDigest = digest{}.add(data)
	l, err := task.ReadLaunch(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.dir.TaskJSON(), err)
	}
	return &l, nil
}

func (r *taskReader) close() {
	if r.reader != nil {
		r.reader.Close() // read-only, so errors are harmless
		r.reader = nil
	}
}

// maxReplacements limits how often the journal may be replaced during one read. Supervisors
// rarely replace it, and a program that does so constantly must not trap the reader in a loop.
const maxReplacements = 10

// read folds all available records and calls report with each entry that it has not reported before.
// Each record is read once, unless the journal is replaced. The new journal starts with a
// snapshot, which is reported only if records were missed. Errors are transient; a later call
// may succeed.
func (r *taskReader) read(report func(machine.Entry)) error {
	for replacements := 0; ; {
		if r.reader == nil {
			reader, err := journal.NewReader(r.dir.Journal())
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			if err != nil {
				return err
			}
			r.reader = reader
			r.reset()
		}
		payload, err := r.reader.Next()
		var damaged *journal.CorruptError
		switch {
		case err == nil:
			if e, ok := r.foldRecord(payload); ok {
				report(e)
			}
			continue
		case errors.Is(err, journal.ErrReplaced):
			r.close()
			replacements++
			if replacements == maxReplacements {
				return fmt.Errorf("%s: %w too many times", r.dir.Journal(), err)
			}
			continue
		case errors.As(err, &damaged):
			r.journalErr = damaged
		case err != io.EOF:
			return fmt.Errorf("%s: %w", r.dir.Journal(), err)
		}
		r.tornBytes = r.reader.Tail()
		if r.journalErr == nil { // a record that was already reported may have been truncated
			r.reportedSeq = min(r.reportedSeq, r.machine.Seq())
		}
		return nil
	}
}

// foldRecord folds one record and reports whether it is new to the caller.
func (r *taskReader) foldRecord(payload []byte) (machine.Entry, bool) {
	offset := r.reader.Offset() - int64(len(payload)) - journal.FrameSize
	r.journalDigest = r.journalDigest.add(payload)
	e, err := machine.Decode(payload)
	if err == nil && r.journalErr == nil {
		err = r.machine.Fold(e)
	}
	if err != nil && r.journalErr == nil {
		r.journalErr = fmt.Errorf("invalid record at offset %d of %s: %w", offset, r.dir.Journal(), err)
	}
	if e.Record == nil {
		return e, false
	}
	if recordsEnd(e.Record) {
		r.recoverEnd()
	}
	if _, created := e.Record.(machine.Created); created {
		r.reportedSeq = 0 // the journal was restarted
	}
	if e.Seq <= r.reportedSeq {
		return e, false
	}
	r.reportedSeq = e.Seq
	return e, true
}

// isDiskFull reports whether the disk is too full to start another run. The supervisor has no
// space to record that in the journal. A full ext4 still reports some blocks as free for root, so
// for root's tasks the result can be false although no run starts; see disk.ProbeFull.
func (r *taskReader) isDiskFull() (bool, error) {
	info, err := os.Lstat(r.dir.Journal())
	if err != nil || r.machine.TaskState.IsTerminal() {
		return false, err
	}
	stat, _ := info.Sys().(*syscall.Stat_t)
	hasSpace, err := disk.HasSpace(string(r.dir), stat.Uid == 0)
	return !hasSpace && err == nil, err
}

// view returns the current View. holdersErr is non-nil if holders is incomplete.
func (r *taskReader) view(holders LockHolders, holdersErr error) *View {
	full, diskErr := r.isDiskFull()
	r.machine.SetDiskFull(full)
	v := &View{
		ID: filepath.Base(string(r.dir)), Dir: r.dir, Launch: r.launch,
		State: r.machine.State(), Shim: holders.Shim, Supervisor: holders.Supervisor, holdersUnknown: holdersErr != nil, machine: r.machine,
		Container: ContainerOf(r.dir),
	}
	if v.Container != nil && r.launch != nil {
		v.ID = r.launch.ID
	}
	v.addProblem(holdersErr)
	v.addProblem(diskErr)
	v.addProblem(r.readErr)
	var err error
	v.CrashLoop, err = ReadCrashLoop(r.dir)
	v.addProblem(err)
	v.StopRequest, err = ReadStopRequest(r.dir)
	v.addProblem(err)
	v.Refresh()
	if boot, err := proc.BootID(); err != nil {
		v.addProblem(err)
	} else {
		v.Rebooted = r.rebooted(boot)
	}
	if v.Supervisor == 0 {
		v.TornBytes = r.tornBytes
	}
	r.classifyErrors(v)
	if v.Container != nil && v.Unsupervised() && !v.Rebooted {
		v.Shim = findContainerShim(r.dir)
	}
	if v.Container != nil && v.Unsupervised() && v.Launch != nil && v.Cgroups != nil {
		v.Orphan, err = claim.OrphanedTaskIn(r.dir, v.Launch, v.Cgroups.Location)
		v.addProblem(err)
	}
	if v.Container != nil && v.Unsupervised() && v.Quarantine == nil && v.State.State != "" {
		v.addProblem(r.foldLost(v.StopRequest))
		v.State = r.machine.State()
		v.endSynthesized = true
	}
	v.FormerSupervisor = v.findFormerSupervisor()
	v.ReadOnly = !v.Finished() && v.Supervisor == 0 && !v.holdersUnknown && r.launch != nil && disk.IsReadOnly(string(r.dir))
	if v.ReadOnly {
		v.forgetGoodHealth()
	}
	v.Health = v.health()
	v.FailureRule = r.machine.FailureRule()
	return v
}

// rebooted reports whether the host has rebooted since a supervisor last took over the task. A
// host crash can lose all records of a new task; in that case the launch time is compared with
// the boot time.
func (r *taskReader) rebooted(boot string) bool {
	if last := r.machine.BootID(); last != "" || r.launch == nil {
		return last != "" && last != boot
	}
	now := Now()
	return r.launch.Launched < now.Wall-now.Boot
}

// classifyErrors adds errors in task.json and the journal to v.Quarantine or v.Problems.
func (r *taskReader) classifyErrors(v *View) {
	err := r.journalErr
	switch {
	case errors.Is(r.launchErr, fs.ErrNotExist) && v.locksFree():
		err = ErrNotTask
	case r.launchErr != nil:
		err = r.launchErr // the journal cannot be folded without the task
	case err == nil && r.reader != nil && r.reader.NoValidRecord():
		err = &journal.CorruptError{Path: r.dir.Journal(), Reason: "the first record is truncated"}
	}
	if err == nil {
		return
	}
	if v.Finished() {
		v.Problems = append(v.Problems, err)
		v.cancelResume(err)
		return
	}
	v.Quarantine = err
}

// zkNodeExpiry is how long ZooKeeper keeps the node of a supervisor that has died.
const zkNodeExpiry = 10 * time.Second

// Refresh rereads the state stored outside the journal, such as the task's cgroup paths and the
// sandbox's disk usage.
func (v *View) Refresh() {
	if g, found, err := sandbox.ReadCgroups(v.Dir); err != nil {
		v.addProblem(err)
	} else if found {
		v.Cgroups = &g
	}
	if d, found, err := sandbox.ReadDiskUsage(v.Dir); err != nil {
		v.addProblem(err)
	} else if found {
		v.Disk = &d
	}
	v.DisconnectedAt = time.Time{}
	v.Forgotten = false
	if v.Container != nil && !v.Finished() && v.Supervisor != 0 {
		if marker, err := os.Lstat(v.Dir.AgentDisconnected()); err == nil {
			v.DisconnectedAt = marker.ModTime()
			v.Forgotten = marker.Size() > 0
		} else if !errors.Is(err, fs.ErrNotExist) {
			v.addProblem(err)
		}
	}
	if v.Container != nil && !v.Finished() && v.Launch != nil && v.Launch.Task.Announce != nil {
		node, _, err := safefile.Read(string(v.Dir), v.Dir.Announced(), 64<<10)
		v.addProblem(err)
		path := strings.TrimSpace(string(node))
		expired := v.Supervisor == 0 && v.CrashLoop != nil && time.Since(v.CrashLoop.At) > zkNodeExpiry
		if strings.HasSuffix(path, "/") || expired { // being created, or possibly expired
			path = ""
		}
		v.Announced = &path
	}
}
