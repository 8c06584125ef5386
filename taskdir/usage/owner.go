package usage

import (
	"errors"
	"fmt"
	"slices"

	psnet "github.com/shirou/gopsutil/v3/net"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Sockets lists the PIDs that use each port of this host. A PID is 0 if the caller may not inspect
// that process, and is then last.
type Sockets struct {
	Listeners   map[int][]int
	Connections []Connection
}

// Connection is a connection to a port from this host. Server is 0 until it has been accepted.
type Connection struct {
	Port           int
	Client, Server int // PIDs
}

// ReadSockets reads the caller's network namespace. network is "tcp", "udp", or "inet" for both.
func ReadSockets(network string) (Sockets, error) {
	sockets, err := psnet.ConnectionsWithoutUids(network)
	for retries := 5; retries > 0 && errors.Is(err, unix.ESRCH); retries-- { // a process exited during the scan
		sockets, err = psnet.ConnectionsWithoutUids(network)
	}
	if err != nil {
		return Sockets{}, fmt.Errorf("list sockets: %w", err)
	}
	slices.SortFunc(sockets, func(a, b psnet.ConnectionStat) int { return int(b.Pid - a.Pid) })
	all := Sockets{Listeners: map[int][]int{}}
	pair := func(local, remote psnet.Addr) int { return int(local.Port<<16 | remote.Port) }
	pids := make(map[int]int) // by pair of ports
	for _, s := range sockets {
		switch port := int(s.Laddr.Port); {
		case s.Status == "LISTEN" || (s.Type == unix.SOCK_DGRAM && s.Raddr.Port == 0):
			all.Listeners[port] = slices.Compact(append(all.Listeners[port], int(s.Pid)))
		case s.Raddr.IP == s.Laddr.IP:
			pids[pair(s.Laddr, s.Raddr)] = int(s.Pid)
		}
	}
	for _, s := range sockets {
		if port := int(s.Raddr.Port); s.Raddr.IP == s.Laddr.IP && len(all.Listeners[port]) > 0 {
			all.Connections = append(all.Connections, Connection{Port: port, Client: int(s.Pid), Server: pids[pair(s.Raddr, s.Laddr)]})
		}
	}
	return all, nil
}

// Owner identifies the task and run to which an operating system process belongs.
type Owner struct {
	PID     int           `json:"pid"`
	Command string        `json:"command"`
	Task    *taskdir.View `json:"-"` // nil if the process belongs to no readable task

	*task.RunID // nil outside a run, as for a shim, a supervisor or a check
}

func (o Owner) String() string {
	process := fmt.Sprintf("process %d (%s)", o.PID, o.Command)
	switch {
	case o.PID == 0:
		return "a process that only root can identify"
	case o.Task == nil:
		return process
	case o.RunID == nil:
		return fmt.Sprintf("%s in task %s", process, o.Task.ID)
	}
	return fmt.Sprintf("%s, run %d of %s in task %s", process, o.Run, o.Process, o.Task.ID)
}

// ReadUnfinished returns the readable tasks in locations that may have processes.
func ReadUnfinished(locations taskdir.Locations) ([]*taskdir.View, error) {
	dirs, err := locations.Dirs()
	if err != nil {
		return nil, err
	}
	var tasks []*taskdir.View
	for _, dir := range slices.DeleteFunc(dirs, taskdir.EndsFinished) {
		if v, err := taskdir.Read(dir); err == nil && v.Launch != nil && !v.Rebooted {
			tasks = append(tasks, v)
		}
	}
	return tasks, nil
}

// FindOwner returns the owner of a process or thread among tasks from ReadUnfinished. It relies on
// cgroups and ancestry, because servers that set their title overwrite their environment. The error
// matches fs.ErrNotExist if there is no such process. PID 0, from Sockets, has the zero Owner.
func FindOwner(tasks []*taskdir.View, pid int) (Owner, error) {
	if pid == 0 {
		return Owner{}, nil
	}
	status, err := proc.ReadStatus(pid)
	if err != nil {
		return Owner{}, err
	}
	owner := Owner{PID: pid, Command: status.Field("Name")}
	if leader := status.Ints("Tgid"); len(leader) == 1 {
		owner.PID = leader[0]
	}
	ancestry := readAncestry(owner.PID)
	for _, v := range tasks {
		run := findRun(v, owner.PID, ancestry)
		if run == nil && !slices.ContainsFunc(ancestry, func(s proc.Stat) bool { return s.Pid == v.Shim || s.Pid == v.Supervisor }) {
			continue
		}
		// If one task has started another, the process belongs to the inner one.
		if owner.Task == nil || v.Launch.Launched > owner.Task.Launch.Launched {
			owner.Task = v
			owner.RunID = run
		}
	}
	return owner, nil
}

// readAncestry returns a process and its ancestors.
func readAncestry(pid int) (ancestry []proc.Stat) {
	for {
		s, err := proc.ReadStat(pid)
		if err != nil { // at the latest for the parent of init
			return ancestry
		}
		ancestry = append(ancestry, s)
		pid = s.Ppid
	}
}

// findRun returns the run of a task whose cgroup or session contains a process, or nil.
func findRun(v *taskdir.View, pid int, ancestry []proc.Stat) *task.RunID {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		last := p.Last()
		if last == nil {
			continue
		}
		main := v.MainPID(last)
		inSession := slices.ContainsFunc(ancestry, func(s proc.Stat) bool { return s.Sid == main })
		found := inSession && proc.Alive(main, uint64(last.Start)) && mayBelongTo(v, main)
		if g := v.Cgroups; !found && g != nil && g.Used() {
			members, err := cgroup.Open(g.Location).Process(p.Name).Procs()
			found = err == nil && slices.Contains(members, pid)
		}
		if found {
			return &task.RunID{Process: p.Name, Run: last.Run}
		}
	}
	return nil
}
