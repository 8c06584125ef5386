package machine

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// A task file does not say which of its processes is the server, and which is a migration that is
// meant to exit. Health needs to know: a migration that is being retried should not fail a
// deployment, and a broken log shipper should not take a working server out of service discovery.
// This file infers each process's role from its checks, its edges, and the port numbers in its
// command and environment.

// healthRole is how a process counts in the task's Health. It follows from the task and its ports,
// and never changes. Several fields can be true, as for a migration that is given the server's port.
type healthRole struct {
	// serves is true if the process has a check or uses a named port. The task is listed only
	// while all such processes are up.
	serves bool

	// oneShot is true if the process is expected to finish while the task continues. The manual
	// calls it a one-shot step. Its failures count in Health only once it has no retries left.
	oneShot bool

	// trailing is true if the process is taken to run only after the task's server has exited, so that
	// it does not count while it waits. Only a task with task.IgnoreTrailingSteps has such processes.
	trailing bool

	// step says whether a deployment waits for the process to finish. That another process waits for the only
	// user of a named port does not make it a step, because it is probably a server with a cleanup.
	step task.StepKind
}

// assignRoles sets the role of every process. ports holds the numbers of the named ports, in
// decimal, and announced has the announced ones. The first of these rules that applies decides
// whether a process is one-shot:
//
//   - A daemon, or a process with a check, is not.
//   - A process is one-shot if another waits for it to finish.
//   - The only user of a named port is not, and neither is any process of a task that has at most
//     one main process. A main process is a required one that no other waits for to finish.
//   - Any other process is one-shot.
func (m *Machine) assignRoles(ports, announced map[string]bool) {
	used := make([][]string, len(m.procs))
	users := make(map[string]int)
	mainProcesses := 0
	shared := m.sharedVariables()
	for i := range m.procs {
		p := &m.procs[i]
		if p.def.Final {
			continue
		}
		used[i] = portsUsed(withoutUnusedVariables(p.def, shared), ports)
		for _, port := range used[i] {
			users[port]++
		}
		if p.required() && !p.completionAwaited() {
			mainProcesses++
		}
	}
	for i := range m.procs {
		p := &m.procs[i]
		ownsPort := slices.ContainsFunc(used[i], func(port string) bool { return users[port] == 1 })
		p.role.serves = len(p.checks) > 0 || len(used[i]) > 0
		p.role.step = m.task.StepKind(&p.def, p.completionAwaited() && !ownsPort)
		switch {
		case p.def.Daemon || len(p.checks) > 0:
			p.role.oneShot = false
		case p.completionAwaited():
			p.role.oneShot = true
		default:
			p.role.oneShot = mainProcesses > 1 && !ownsPort
		}
	}
	if m.task.Has(task.IgnoreTrailingSteps) {
		m.markTrailingSteps(used, announced)
	}
}

// markTrailingSteps sets healthRole.trailing. used has the ports of each process. A process is
// trailing if it has no check, uses no announced port, and waits for the exit of a process that uses
// a port which it does not use itself. The last condition keeps a server that follows a download or a
// migration from being ignored.
func (m *Machine) markTrailingSteps(used [][]string, announced map[string]bool) {
	earlier := make([]map[string]bool, len(m.procs)) // the ports of the processes that each one waits for
	var collect func(i int) map[string]bool
	collect = func(i int) map[string]bool {
		if earlier[i] != nil {
			return earlier[i]
		}
		earlier[i] = make(map[string]bool)
		for _, e := range m.procs[i].in {
			if !awaitsCompletion(e.when) {
				continue
			}
			maps.Copy(earlier[i], collect(e.from))
			for _, port := range used[e.from] {
				earlier[i][port] = true
			}
		}
		return earlier[i]
	}
	for i := range m.procs {
		p := &m.procs[i]
		isAnnounced := slices.ContainsFunc(used[i], func(port string) bool { return announced[port] })
		if isAnnounced || len(p.checks) > 0 {
			continue
		}
		for port := range collect(i) {
			p.role.trailing = p.role.trailing || !slices.Contains(used[i], port)
		}
	}
}

// IsServer reports whether a process has a check or uses a named port, and is neither ephemeral nor
// expected to finish while the task continues.
func (m *Machine) IsServer(name string) bool {
	p := &m.procs[m.index[name]]
	return p.role.serves && p.required() && !p.role.oneShot && !p.completionAwaited()
}

// sharedVariables returns the environment variables that have the same value in every process, as
// those from the task's env do. It returns nil if the task has only one process.
func (m *Machine) sharedVariables() map[string]string {
	if len(m.procs) < 2 {
		return nil
	}
	shared := maps.Clone(m.procs[0].def.Env)
	for i := range m.procs {
		maps.DeleteFunc(shared, func(name, value string) bool { return m.procs[i].def.Env[name] != value })
	}
	return shared
}

// withoutUnusedVariables returns a copy of a process without the shared variables that its command
// does not mention. Every process inherits such a variable, so a port number in it does not show
// which process uses the port.
func withoutUnusedVariables(def task.Process, shared map[string]string) *task.Process {
	if len(shared) > 0 {
		command := def.Cmdline + " " + strings.Join(def.Argv, " ")
		def.Env = maps.Clone(def.Env)
		maps.DeleteFunc(def.Env, func(name, _ string) bool { return shared[name] != "" && !strings.Contains(command, name) })
	}
	return &def
}

// required reports whether the process is ordinary and not ephemeral.
func (p *process) required() bool { return !p.def.Ephemeral && !p.def.Final }

// completionAwaited reports whether another process starts only after this one has finished.
func (p *process) completionAwaited() bool {
	return slices.ContainsFunc(p.out, func(e outEdge) bool { return awaitsCompletion(e.when) })
}

func awaitsCompletion(when task.When) bool {
	return when == task.WhenSuccess || when == task.WhenExit || when == ""
}

// portNumbers returns the named ports in decimal, as the host and as the processes see them.
func portNumbers(l *task.Launch) map[string]bool {
	numbers := make(map[string]bool)
	for _, ports := range []map[string]int{l.Ports, l.PortsInside()} {
		for _, number := range ports {
			numbers[strconv.Itoa(number)] = true
		}
	}
	return numbers
}

// announcedPorts is like portNumbers for the primary port of the task's announcement, and the ports
// in its port map.
func announcedPorts(l *task.Launch) map[string]bool {
	a := l.Task.Announce
	if a == nil {
		return nil
	}
	numbers := make(map[string]bool)
	for _, ports := range []map[string]int{l.Ports, l.PortsInside()} {
		numbers[strconv.Itoa(a.Target(a.PrimaryPort).Number(ports))] = true
		for name := range a.PortMap {
			numbers[strconv.Itoa(a.Target(task.Port(name)).Number(ports))] = true
		}
	}
	return numbers
}

// portsUsed returns the ports that occur in the command or the environment of a process. It
// searches for their numbers, because the templates of a launched task are already expanded.
func portsUsed(def *task.Process, ports map[string]bool) []string {
	if len(ports) == 0 {
		return nil
	}
	var used []string
	for _, text := range slices.Concat([]string{def.Cmdline}, def.Argv, slices.Collect(maps.Values(def.Env))) {
		for number := range strings.FieldsFuncSeq(text, func(r rune) bool { return r < '0' || r > '9' }) {
			if ports[number] && !slices.Contains(used, number) {
				used = append(used, number)
			}
		}
	}
	return used
}
