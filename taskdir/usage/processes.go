package usage

import (
	"fmt"
	"maps"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/shirou/gopsutil/v3/process"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
)

// unknownUsage returns a Usage with no known values.
func unknownUsage() cgroup.Usage {
	none := cgroup.Pressure{Some: -1, Full: -1}
	return cgroup.Usage{
		Memory: -1, Unreclaimable: -1, MemoryPeak: -1, MemoryLimit: -1, Swap: -1, Pids: -1, PidsLimit: -1, IORead: -1, IOWrite: -1,
		PressureCPU: none, PressureMemory: none, PressureIO: none,
	}
}

// fromProcesses sums the live processes in each run's tree.
func (s *Sample) fromProcesses(v *taskdir.View, loadTable tableLoader) error {
	mains := mainProcesses(v)
	s.Task = Reading{Usage: unknownUsage()}
	if len(mains) == 0 {
		return nil
	}
	table, err := loadTable()
	if err != nil {
		return err
	}
	var readings []Reading
	for i := range v.State.Processes {
		name := v.State.Processes[i].Name
		main, ok := mains[name]
		if !ok || !mayBelongTo(v, main.pid) {
			continue
		}
		r := readProcesses(table.members(main))
		readings = append(readings, r)
		s.Processes = append(s.Processes, Process{name, r})
	}
	s.Task = sumReadings(readings)
	return nil
}

// mayBelongTo reports whether a process may belong to the task. A non-root user's task
// directory can name any PID, so only that user's processes are accepted.
func mayBelongTo(v *taskdir.View, pid int) bool {
	dir, dirErr := os.Stat(string(v.Dir))
	process, procErr := os.Stat("/proc/" + strconv.Itoa(pid))
	if dirErr != nil || procErr != nil {
		return true // one no longer exists; the process is skipped later
	}
	owner := safefile.Owner(dir)
	return owner == 0 || owner == safefile.Owner(process)
}

// tableLoader returns the host's process table, reading it on the first call and reusing it for
// all tasks. The whole table is needed because the kernel may not list a process's children.
type tableLoader func() (*processTable, error)

func newTableLoader() tableLoader { return sync.OnceValues(readProcessTable) }

func readProcessTable() (*processTable, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	var stats []proc.Stat
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if st, err := proc.ReadStat(pid); err == nil && !st.Dead() { // otherwise the process just exited
				stats = append(stats, st)
			}
		}
	}
	return newProcessTable(stats), nil
}

// processTable indexes processes by parent and session.
type processTable struct {
	exists   map[processID]bool
	children map[int][]processID // by parent PID
	sessions map[int][]processID
}

func newProcessTable(stats []proc.Stat) *processTable {
	p := &processTable{map[processID]bool{}, map[int][]processID{}, map[int][]processID{}}
	for _, st := range stats {
		id := processID{st.Pid, st.Start}
		p.exists[id] = true
		p.children[st.Ppid] = append(p.children[st.Ppid], id)
		p.sessions[st.Sid] = append(p.sessions[st.Sid], id)
	}
	return p
}

// members returns main, its descendants, and the other processes in the session that it leads.
// It returns nil if main has exited.
func (t *processTable) members(main processID) []processID {
	if !t.exists[main] {
		return nil
	}
	todo, seen := []processID{main}, map[processID]bool{main: true}
	add := func(ids []processID) {
		for _, id := range ids {
			if !seen[id] {
				seen[id] = true
				todo = append(todo, id)
			}
		}
	}
	add(t.sessions[main.pid])
	for i := 0; i < len(todo); i++ {
		add(t.children[todo[i].pid])
	}
	return todo
}

// readProcesses returns the total usage of the processes, skipping any that have exited.
func readProcesses(ids []processID) Reading {
	r := Reading{perProcess: map[processID]cgroup.Usage{}}
	for _, id := range ids {
		if u, err := readProcess(id); err == nil {
			r.perProcess[id] = u
		}
	}
	return r.withTotals()
}

// threadsAndSwap returns a process's number of threads, and its swapped memory in bytes.
func threadsAndSwap(status proc.Status) (threads, swap int64) {
	if n := status.Ints("Threads"); len(n) > 0 {
		threads = int64(n[0])
	}
	if kB := status.Ints("VmSwap"); len(kB) > 0 { // a zombie has none
		swap = int64(kB[0]) << 10
	}
	return threads, swap
}

func readProcess(id processID) (cgroup.Usage, error) {
	u := unknownUsage()
	p := &process.Process{Pid: int32(id.pid)}
	times, err := p.Times()
	if err != nil {
		return u, err
	}
	u.User = time.Duration(times.User * float64(time.Second))
	u.System = time.Duration(times.System * float64(time.Second))
	u.CPU = u.User + u.System
	memory, err := p.MemoryInfo()
	if err != nil {
		return u, err
	}
	u.Memory = int64(memory.RSS)
	status, err := proc.ReadStatus(id.pid)
	if err != nil {
		return u, err
	}
	u.Pids, u.Swap = threadsAndSwap(status)
	for _, kB := range append(status.Ints("RssAnon"), status.Ints("RssShmem")...) {
		addKnown(&u.Unreclaimable, int64(kB)<<10)
	}
	if io, err := p.IOCounters(); err == nil { // readable only by the process's owner
		u.IORead, u.IOWrite = int64(io.ReadBytes), int64(io.WriteBytes)
	}
	return u, nil
}

// sumReadings adds up the readings of several processes.
func sumReadings(readings []Reading) Reading {
	r := Reading{perProcess: map[processID]cgroup.Usage{}}
	for _, reading := range readings {
		maps.Copy(r.perProcess, reading.perProcess)
	}
	return r.withTotals()
}

// withTotals returns r with the totals summed over perProcess. A value that is unknown for
// every process remains unknown.
func (r Reading) withTotals() Reading {
	r.Usage = unknownUsage()
	for _, u := range r.perProcess {
		r.CPU += u.CPU
		r.User += u.User
		r.System += u.System
		addKnown(&r.Memory, u.Memory)
		addKnown(&r.Unreclaimable, u.Unreclaimable)
		addKnown(&r.Swap, u.Swap)
		addKnown(&r.Pids, u.Pids)
		addKnown(&r.IORead, u.IORead)
		addKnown(&r.IOWrite, u.IOWrite)
	}
	return r
}

func addKnown(total *int64, n int64) {
	if n >= 0 {
		*total = max(*total, 0) + n
	}
}
