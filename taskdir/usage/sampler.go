package usage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Sampler samples tasks repeatedly. It rereads a journal only when it has changed, and keeps
// cgroup files open for as many tasks as fit in half of the process's descriptor limit.
type Sampler struct {
	Locations taskdir.Locations // where to find tasks; finished ones are omitted
	Tasks     []task.Dir        // if not empty, sample only these tasks, even when finished

	cache      map[task.Dir]*cachedTask
	spareFiles int // descriptors available for more meters
}

type cachedTask struct {
	view    *taskdir.View // nil for a finished task that is omitted
	version journalVersion
	prev    *Sample
	meter   *Meter
}

// journalVersion changes whenever the journal does.
type journalVersion struct {
	size    int64
	modTime time.Time
}

// Snapshot is the state and resource usage of a task at one point in time.
type Snapshot struct {
	*taskdir.View
	Sample Sample
	Rows   []Row // the whole task first; empty if the task is finished or unreadable
	Err    error // why the task is unreadable, for example because another user owns it
}

// Next samples all tasks, ordered as in Tasks or else by ID. A task that is removed
// concurrently is omitted unless it is in Tasks.
func (s *Sampler) Next() ([]Snapshot, error) {
	dirs := s.Tasks
	if len(dirs) == 0 {
		found, err := s.Locations.Tasks()
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			dirs = append(dirs, f.Dir)
		}
	}
	if err := s.updateSpareFiles(); err != nil {
		return nil, err
	}
	next := make(map[task.Dir]*cachedTask, len(dirs))
	loadTable := newTableLoader()
	var snapshots []Snapshot
	for _, dir := range dirs {
		t, err := s.load(dir)
		if errors.Is(err, fs.ErrNotExist) && len(s.Tasks) == 0 {
			continue
		}
		if err != nil {
			return nil, err
		}
		next[dir] = t
		if t.isFinished() && len(s.Tasks) == 0 || errors.Is(t.view.Quarantine, taskdir.ErrNotTask) {
			if err := t.meter.Close(); err != nil {
				return nil, err
			}
			continue
		}
		snapshots = append(snapshots, t.snapshot(loadTable, &s.spareFiles))
	}
	var errs []error
	for dir, t := range s.cache {
		if next[dir] == nil {
			errs = append(errs, t.meter.Close())
		}
	}
	s.cache = next
	return snapshots, errors.Join(errs...)
}

// updateSpareFiles computes how many descriptors are left for meters.
func (s *Sampler) updateSpareFiles() error {
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil {
		return fmt.Errorf("get the open file limit: %w", err)
	}
	s.spareFiles = int(min(files.Cur, 1<<20)) / 2
	for _, t := range s.cache {
		s.spareFiles -= t.meter.openFiles()
	}
	return nil
}

// Close closes all descriptors.
func (s *Sampler) Close() error {
	var errs []error
	for _, t := range s.cache {
		errs = append(errs, t.meter.Close())
	}
	s.cache = nil
	return errors.Join(errs...)
}

// load returns the cached state of a task, rereading it if the journal has changed.
func (s *Sampler) load(dir task.Dir) (*cachedTask, error) {
	var version journalVersion
	if info, err := os.Stat(dir.Journal()); err == nil {
		version = journalVersion{info.Size(), info.ModTime()}
	}
	if t := s.cache[dir]; t != nil && t.version == version && version != (journalVersion{}) {
		if t.view != nil {
			t.view.Refresh()
		}
		return t, nil
	}
	t := &cachedTask{version: version, meter: &Meter{}}
	if len(s.Tasks) > 0 || !taskdir.EndsFinished(dir) {
		var err error
		if t.view, err = taskdir.Read(dir); err != nil {
			return nil, err
		}
	}
	if old := s.cache[dir]; old != nil {
		t.prev = old.prev
		return t, old.meter.Close() // limits may have changed with the journal
	}
	return t, nil
}

// isPrivate reports whether the task belongs to another user and is unreadable, so that even
// its cgroups are unknown.
func (t *cachedTask) isPrivate() bool { return errors.Is(t.view.Quarantine, fs.ErrPermission) }

// isFinished reports whether the task has finished. A private task counts as finished if
// neither its shim nor its supervisor is running.
func (t *cachedTask) isFinished() bool {
	return t.view == nil || t.view.Finished() || t.isPrivate() && t.view.Shim == 0 && t.view.Supervisor == 0
}

func (t *cachedTask) snapshot(loadTable tableLoader, spare *int) Snapshot {
	s := Snapshot{View: t.view}
	if s.Finished() || t.isPrivate() {
		t.prev = nil
		s.Err = t.meter.Close()
		if t.isPrivate() && s.Err == nil {
			s.Err = fmt.Errorf("cannot read another user's task: %w", s.Quarantine)
		}
		return s
	}
	sample := func(v *taskdir.View) (Sample, error) { return read(v, loadTable, readCgroupsOnce) }
	if held := t.meter.openFiles(); held > 0 || *spare > cgroup.MeterFiles*(1+len(s.State.Processes)) {
		sample = func(v *taskdir.View) (Sample, error) { return t.meter.read(v, loadTable) }
		defer func() { *spare -= t.meter.openFiles() - held }()
	}
	var err error
	s.Sample, err = sample(s.View)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) { // ErrNotExist: the cgroups are being created or removed
			s.Err = fmt.Errorf("read resource usage of task %s: %w", s.ID, err)
		}
		t.prev = nil
		return s
	}
	s.Sample.countOpenFiles(s.View, t.prev)
	s.Rows = Rows(t.prev, s.Sample)
	t.prev = &s.Sample
	return s
}
