package why

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// diagnosePortInUse names the process that listens on the port that a task process failed to
// bind. If the error does not name the port, those in the task's definition are tried.
func diagnosePortInUse(v *taskdir.View, name, line string) string {
	if hasPrivateNetwork(v) {
		return "the task has a private network, so only its own processes can have used the port"
	}
	ports := addressPorts(notAnAddressRE.ReplaceAllString(line, ""))
	if len(ports) == 0 && v.Launch != nil {
		ports = candidatePorts(v.Launch, name)
	}
	sockets, err := usage.ReadSockets("tcp")
	if err != nil {
		return fmt.Sprintf("cannot determine which process uses the port: %v", err)
	}
	for _, port := range ports {
		if number, err := strconv.Atoi(port); err == nil && len(sockets.Listeners[number]) > 0 {
			return fmt.Sprintf("port %s is in use by %s", port, describeListener(v, sockets.Listeners[number][0]))
		}
	}
	return "none of the ports that the process may have used is in use now"
}

// candidatePorts returns the ports on which a process may have tried to listen, the most likely
// first. The task's ports are late in the list because other processes of the task listen on them.
func candidatePorts(l *task.Launch, name string) []string {
	i := slices.IndexFunc(l.Task.Processes, func(p task.Process) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	p := &l.Task.Processes[i]
	ports := processPorts(p, l.Ports)
	for _, port := range slices.Sorted(maps.Values(l.Ports)) {
		ports = append(ports, strconv.Itoa(port))
	}
	if l.Task.Check != nil {
		ports = append(ports, checkedPorts([]task.Check{*l.Task.Check}, l.Ports)...)
	}
	return append(ports, envPorts(l.BaseEnv)...)
}

// servedPorts returns the named and the checked ports of a task.
func servedPorts(l *task.Launch) (ports []string) {
	for _, port := range l.Ports {
		ports = append(ports, strconv.Itoa(port))
	}
	for i := range l.Task.Processes {
		ports = append(ports, checkedPorts(l.Task.Processes[i].Checks, l.Ports)...)
	}
	if l.Task.Check != nil {
		ports = append(ports, checkedPorts([]task.Check{*l.Task.Check}, l.Ports)...)
	}
	return ports
}

// processPorts returns the numbers in the definition of a process that may be ports.
func processPorts(p *task.Process, named map[string]int) []string {
	command := p.Cmdline + " " + strings.Join(p.Argv, " ")
	return slices.Concat(checkedPorts(p.Checks, named), numberRE.FindAllString(command, -1), envPorts(p.Env))
}

// checkedPorts returns the ports that checks connect to. named holds the task's ports.
func checkedPorts(checks []task.Check, named map[string]int) (ports []string) {
	for _, c := range checks {
		switch {
		case c.HTTP != nil:
			ports = append(ports, strconv.Itoa(c.HTTP.Port.Number(named)))
		case c.TCP != nil:
			ports = append(ports, strconv.Itoa(c.TCP.Port.Number(named)))
		case c.GRPC != nil:
			ports = append(ports, strconv.Itoa(c.GRPC.Port.Number(named)))
		default: // such as curl localhost:8080
			ports = append(ports, addressPorts(c.Shell+" "+strings.Join(c.Argv, " "))...)
		}
	}
	return ports
}

// envPorts returns the ports in environment variables. Variables such as PORT and LISTEN_ADDR come
// first, because others, such as DB_PORT, often name a server that the process connects to.
func envPorts(env map[string]string) []string {
	var listen, others []string
	for _, name := range slices.Sorted(maps.Keys(env)) {
		ports := addressPorts(env[name])
		if strings.Contains(strings.ToUpper(name), "PORT") && len(ports) == 0 {
			ports = numberRE.FindAllString(env[name], -1)
		}
		if listenVariableRE.MatchString(name) {
			listen = append(listen, ports...)
		} else {
			others = append(others, ports...)
		}
	}
	return append(listen, others...)
}

var (
	listenVariableRE = regexp.MustCompile(`(?i)^((HTTPS?|APP|SERVER|WEB)_)?(PORT|ADDR(ESS)?)$|LISTEN|BIND`)
	addressPortRE    = regexp.MustCompile(`(?i)(?::|port[= :"]+|', )(\d{2,5})\b`)

	// notAnAddressRE matches times, source positions, JSON numbers other than ports, and errno.
	notAnAddressRE = regexp.MustCompile(`\d\d(:\d\d){2}([.,]\d+)?( ?[-+]\d\d:\d\d)?|\.(c|cc|cpp|go|java|js|py|rb|rs|ts)(:\d+)+|[^t]":\d+|:98\b`)
)

// addressPorts returns the ports in text that are written as in "host:8080", "--port=8080" or
// "('host', 8080)".
func addressPorts(text string) (ports []string) {
	for _, match := range addressPortRE.FindAllStringSubmatch(text, -1) {
		ports = append(ports, match[1])
	}
	return ports
}

// hasPrivateNetwork reports whether a task's ports are separate from the caller's, because of its
// isolation or its Mesos container.
func hasPrivateNetwork(v *taskdir.View) bool {
	own, _ := os.Readlink("/proc/self/ns/net")
	if shim, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", v.Shim)); err == nil && shim != own {
		return true
	}
	return v.Launch != nil && v.Launch.Task.Isolation.Enabled() && v.Launch.Task.Isolation.Network != task.NetworkHost
}

// locationsAround returns where to look for other tasks: next to v and in the default locations.
func locationsAround(v *taskdir.View) taskdir.Locations {
	locations := taskdir.Locations{Root: filepath.Dir(string(v.Dir)), Mesos: taskdir.MesosRoot("", os.Getenv)}
	if v.Container != nil {
		locations.Mesos, _, _ = strings.Cut(string(v.Dir), "/slaves/"+v.Container.Agent)
		locations.Root, _ = taskdir.Root("", os.Getenv) // without a root, only the agent is searched
	}
	return locations
}

// describeListener names a process and its task.
func describeListener(v *taskdir.View, pid int) string {
	tasks, _ := usage.ReadUnfinished(locationsAround(v)) // on error, only the process is named
	owner, err := usage.FindOwner(tasks, pid)
	if err != nil {
		return fmt.Sprintf("process %d", pid)
	}
	return owner.String()
}

// diagnosePrivilegedPort explains why root in a task cannot bind a low port. It ignores errors
// about Unix sockets.
func diagnosePrivilegedPort(v *taskdir.View, line string) string {
	if v.Launch == nil || strings.Contains(strings.ToLower(line), "unix") || strings.Contains(line, ".sock") {
		return ""
	}
	if t := &v.Launch.Task; !t.PrivateUsers() || !t.Isolation.Enabled() || t.Isolation.Network != task.NetworkHost {
		return ""
	}
	return "with private users, even root cannot listen on host ports below 1024; use a higher port, or add `isolation: {network: private}` and `publish: {8080: 80}`"
}
