package observer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// fold is what has been read and folded of one task. Reading continues where it stopped.
type fold struct {
	dir      task.Dir
	launch   *task.Launch
	why      error // reason if launch is nil
	reader   *journal.Reader
	machine  *machine.Machine
	wrong    error // the journal is invalid from some record on
	trouble  error // the journal cannot be read at present
	reported uint64
	tail     int64
}

func newFold(dir task.Dir) *fold {
	f := &fold{dir: dir}
	f.loadLaunch()
	return f
}

// loadLaunch reads task.json. The journal is folded again afterwards, because that depends on it.
func (f *fold) loadLaunch() {
	f.launch, f.why = readLaunch(f.dir)
	f.close()
	f.begin()
}

// begin resets the state to that before the first record.
func (f *fold) begin() {
	var t task.Task
	if f.launch != nil {
		t = f.launch.Task
	}
	f.machine, f.wrong, f.tail = machine.New(t), nil, 0
}

func readLaunch(dir task.Dir) (*task.Launch, error) {
	const most = 256 << 20
	data, _, err := safefile.Read(string(dir), dir.TaskJSON(), most)
	if err != nil {
		return nil, err
	}
	l, err := task.ReadLaunch(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir.TaskJSON(), err)
	}
	return &l, nil
}

func (f *fold) close() {
	if f.reader != nil {
		f.reader.Close() // errors do not matter: it was only read
		f.reader = nil
	}
}

// mostReplaced is how often a journal may be replaced while it is being read. A supervisor does
// that seldom, and a program that does it all the time must not keep us in a loop.
const mostReplaced = 10

// read folds all records that there are, and returns the entries that it has not returned before.
// Records are read only once, unless the journal was replaced. The new journal then begins with a
// snapshot, which is returned only if records were missed. The error says why the journal cannot be
// read now; a later call may succeed.
func (f *fold) read() ([]machine.Entry, error) {
	var news []machine.Entry
	for again := 0; ; {
		if f.reader == nil {
			r, err := journal.NewReader(f.dir.Journal())
			if errors.Is(err, fs.ErrNotExist) {
				return news, nil
			}
			if err != nil {
				return news, err
			}
			f.reader = r
			f.begin()
		}
		payload, err := f.reader.Next()
		var damaged *journal.Damaged
		switch {
		case err == nil:
			if e, ok := f.take(payload); ok {
				news = append(news, e)
			}
			continue
		case errors.Is(err, journal.ErrReplaced):
			f.close()
			if again++; again == mostReplaced {
				return news, fmt.Errorf("%s: %w again and again", f.dir.Journal(), err)
			}
			continue
		case errors.As(err, &damaged):
			f.wrong = damaged
		case err != io.EOF:
			return news, fmt.Errorf("%s: %w", f.dir.Journal(), err)
		}
		f.tail = f.reader.Tail()
		if f.wrong == nil { // a record that was returned may have been removed again
			f.reported = min(f.reported, f.machine.Seq())
		}
		return news, nil
	}
}

// take folds one record, and says whether it has not been returned before.
func (f *fold) take(payload []byte) (machine.Entry, bool) {
	at := f.reader.Offset() - int64(len(payload)) - journal.FrameSize
	e, err := machine.Decode(payload)
	if err == nil && f.wrong == nil {
		err = f.machine.Fold(e)
	}
	if err != nil && f.wrong == nil {
		f.wrong = fmt.Errorf("the record at offset %d of %s cannot be: %w", at, f.dir.Journal(), err)
	}
	if e.Record == nil {
		return e, false
	}
	if _, created := e.Record.(machine.Created); created {
		f.reported = 0 // the journal has begun again
	}
	if e.Seq <= f.reported {
		return e, false
	}
	f.reported = e.Seq
	return e, true
}

// full says whether the disk is too full to start another run. A supervisor does not record that,
// because there is no room for it.
func (f *fold) full() (bool, error) {
	info, err := os.Lstat(f.dir.Journal())
	if err != nil || f.machine.Phase().Over() {
		return false, err
	}
	by, _ := info.Sys().(*syscall.Stat_t)
	room, err := disk.HasSpace(string(f.dir), by.Uid == 0)
	return !room && err == nil, err
}

// view returns the View for what is known now. unsure is the error if the holders are not all known.
func (f *fold) view(holders taskdir.Holders, unsure error) *View {
	full, notAsked := f.full()
	f.machine.SetFull(full)
	v := &View{
		ID: filepath.Base(string(f.dir)), Dir: f.dir, Launch: f.launch,
		State: f.machine.State(), Shim: holders.Shim, Supervisor: holders.Supervisor, unsure: unsure != nil, machine: f.machine,
		Container: ContainerOf(f.dir),
	}
	if v.Container != nil && f.launch != nil {
		v.ID = f.launch.ID
	}
	v.problem(unsure)
	v.problem(notAsked)
	v.problem(f.trouble)
	var err error
	v.Failing, err = taskdir.ReadFailing(f.dir)
	v.problem(err)
	v.EndRequest, err = taskdir.ReadEndRequest(f.dir)
	v.problem(err)
	v.Refresh()
	if boot, err := shim.BootID(); err != nil {
		v.problem(err)
	} else {
		v.Rebooted = f.rebooted(boot)
	}
	if v.Supervisor == 0 {
		v.Torn = f.tail
	}
	f.judge(v)
	if v.Container != nil && v.Unsupervised() && v.Quarantine == nil && v.State.State != "" {
		v.problem(f.foldLost(v.EndRequest))
		v.State = f.machine.State()
	}
	return v
}

// rebooted says whether the machine was rebooted since a supervisor last took up the task. A crash may
// take all records of a new task with it; then the task counts that was launched before the boot.
func (f *fold) rebooted(boot string) bool {
	if last := f.machine.BootID(); last != "" || f.launch == nil {
		return last != "" && last != boot
	}
	now := Now()
	return f.launch.Launched < now.Wall-now.Boot
}

// judge sets Quarantine or Problems according to the errors in task.json and the journal.
func (f *fold) judge(v *View) {
	wrong := f.wrong
	switch {
	case errors.Is(f.why, fs.ErrNotExist) && v.abandoned():
		wrong = ErrNotTask
	case f.why != nil:
		wrong = f.why // the journal cannot be folded without the task
	case wrong == nil && f.reader != nil && f.reader.NoValidRecord():
		wrong = &journal.Damaged{Path: f.dir.Journal(), Reason: "it ends in the middle of its first record"}
	}
	if wrong == nil {
		return
	}
	if v.Over() {
		v.Problems = append(v.Problems, wrong)
		return
	}
	v.Quarantine = wrong
}

// announced is how long ZooKeeper keeps the node of a supervisor that has died.
const announced = 10 * time.Second

// Refresh reads again what is stored outside of the journal, such as where the task's control
// groups are and what its sandbox holds.
func (v *View) Refresh() {
	if g, found, err := sandbox.ReadGroups(v.Dir); err != nil {
		v.problem(err)
	} else if found {
		v.Groups = &g
	}
	if d, found, err := sandbox.ReadDiskUsage(v.Dir); err != nil {
		v.problem(err)
	} else if found {
		v.Disk = &d
	}
	v.Away = time.Time{}
	if v.Container != nil && !v.Over() && v.Supervisor != 0 {
		if away, err := os.Lstat(v.Dir.AgentAway()); err == nil {
			v.Away = away.ModTime()
		} else if !errors.Is(err, fs.ErrNotExist) {
			v.problem(err)
		}
	}
	if v.Container != nil && !v.Over() && v.Launch != nil && v.Launch.Task.Announce != nil {
		node, _, err := safefile.Read(string(v.Dir), v.Dir.Announced(), 64<<10)
		v.problem(err)
		at := strings.TrimSpace(string(node))
		forgotten := v.Supervisor == 0 && v.Failing != nil && time.Since(v.Failing.At) > announced
		if strings.HasSuffix(at, "/") || forgotten { // it is being made, or may have expired
			at = ""
		}
		v.Announced = &at
	}
}
