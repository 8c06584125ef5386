package why

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/checkkind"
	"github.com/dewarhq/dewar/taskdir"
)

// diagnosePortInUse names the process that listens on the port that a task process failed to
// bind. If the error does not name the port, the task's named and checked ports are tried.
func diagnosePortInUse(v *taskdir.View, line string) string {
	if hasPrivateNetwork(v) {
		return "the task has a private network, so only its own processes can have used the port"
	}
	ports := addressPorts(notAnAddressRE.ReplaceAllString(line, ""))
	if len(ports) == 0 && v.Launch != nil {
		ports = servedPorts(v.Launch)
	}
	listeners, err := describeListeners(v, ports)
	if err != nil {
		return fmt.Sprintf("cannot determine which process uses the port: %v", err)
	}
	return listeners
}

// OccupiedPorts names the processes that listen on the named and checked ports of a task that has not
// started yet. It returns "" if it finds none.
func OccupiedPorts(dir task.Dir, l *task.Launch) string {
	v := &taskdir.View{ID: l.ID, Dir: dir, Launch: l}
	if hasPrivateNetwork(v) {
		return ""
	}
	listeners, _ := describeListeners(v, servedPorts(l)) // empty after an error
	return listeners
}

func describeListeners(v *taskdir.View, ports []string) (string, error) {
	host := newHostState(v)
	sockets, err := host.tcpSockets()
	if err != nil {
		return "", err
	}
	var inUse []string
	slices.Sort(ports)
	for _, port := range slices.Compact(ports) {
		if number, err := strconv.Atoi(port); err == nil && len(sockets.Listeners[number]) > 0 {
			inUse = append(inUse, fmt.Sprintf("port %s is in use by %s", port, host.findOwner(sockets.Listeners[number][0])))
		}
	}
	return strings.Join(inUse, "; "), nil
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

// checkedPorts returns the ports that checks connect to. named holds the task's ports.
func checkedPorts(checks []task.Check, named map[string]int) (ports []string) {
	for _, c := range checks {
		if port := checkkind.TargetOf(&c).Port; port != nil {
			ports = append(ports, strconv.Itoa(port.Number(named)))
		} else { // such as curl localhost:8080
			ports = append(ports, addressPorts(c.Shell+" "+strings.Join(c.Argv, " "))...)
		}
	}
	return ports
}

var (
	addressPortRE = regexp.MustCompile(`(?i)(?::|port[= :"]+|', )(\d{2,5})\b`)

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
