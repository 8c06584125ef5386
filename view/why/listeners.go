package why

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// A server that listens on the wrong port and one that starts too slowly both refuse their probes. The
// ports that the server has opened tell them apart.

var (
	refusedRE  = regexp.MustCompile(`(?i)conn(ection )?refused`)
	listenerRE = regexp.MustCompile(`(?m)^tcp6? +LISTEN +(\S+)`) // a row of sockets.txt
)

// describeOpenPorts describes the ports of the process whose refused probes are the cause. It returns ""
// if there is another cause, or the ports are unknown.
func (x *explainer) describeOpenPorts() string {
	if x.view.Launch == nil || !refusedRE.MatchString(x.Cause) {
		return ""
	}
	id, p, run := x.findCausingCheck()
	if run == nil {
		return ""
	}
	if addresses, ok := x.readSavedListeners(p.Name, run); ok {
		return x.describeSavedListeners(id, p.Name, run, addresses)
	}
	return x.describeLiveListeners(p)
}

// findCausingCheck returns the check that the cause describes, and the run that it has probed. The run
// is nil if either is unknown.
func (x *explainer) findCausingCheck() (machine.CheckID, *machine.ProcessState, *machine.Run) {
	s := &x.view.State
	for i := range s.Processes {
		p := &s.Processes[i]
		for _, run := range slices.Backward(p.History) {
			for _, c := range run.Checks {
				if id := (machine.CheckID{Process: p.Name, Check: c.Name}); taskview.BlamesCheck(x.Cause, id, &c) {
					return id, p, &run
				}
			}
		}
	}
	for _, c := range s.Checks {
		id := machine.CheckID{Check: c.Name}
		if !taskview.BlamesCheck(x.Cause, id, &c) {
			continue
		}
		if p := x.process(x.taskCheckTarget()); p != nil {
			return id, p, p.Last()
		}
	}
	return machine.CheckID{}, nil, nil
}

// readSavedListeners returns the TCP addresses on which a run was listening when a check stopped it. ok
// is false if there is no such evidence, or the caller may not read it.
func (x *explainer) readSavedListeners(process string, run *machine.Run) (addresses []netip.AddrPort, ok bool) {
	const maxBytes = 1 << 20 // more than the supervisor writes
	id := task.RunID{Process: process, Run: run.Run}
	dir := string(x.view.Dir)
	f, err := safefile.Open(dir, dir+"/"+id.EvidenceDir("health")+"/sockets.txt")
	if err != nil {
		return nil, false
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !x.mayRead(info) {
		return nil, false
	}
	table, err := safefile.End(f, maxBytes)
	if err != nil {
		return nil, false
	}
	for _, match := range listenerRE.FindAllSubmatch(table, -1) {
		address, err := netip.ParseAddrPort(string(match[1]))
		if err == nil && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses, true
}

// describeSavedListeners compares a result of readSavedListeners with the check that has stopped the run.
func (x *explainer) describeSavedListeners(id machine.CheckID, process string, run *machine.Run, addresses []netip.AddrPort) string {
	check := x.findCheck(id)
	checked := checkedPorts([]task.Check{check}, x.view.Launch.Ports)
	var listed []string
	for _, address := range addresses {
		listed = append(listed, address.String())
	}
	hasCheckedPort := slices.ContainsFunc(addresses, func(a netip.AddrPort) bool {
		return slices.Contains(checked, strconv.Itoa(int(a.Port())))
	})
	switch {
	case len(addresses) == 0 && run.Healthy == machine.Instant{}:
		return fmt.Sprintf("%s had not opened any port; if it starts slowly, raise the check's initial_interval (%s)", process, check.InitialInterval)
	case len(addresses) == 0:
		return process + " was no longer listening on any port"
	case len(checked) == 0 || hasCheckedPort: // the cause has the address that was probed
		return fmt.Sprintf("%s listened on %s", process, taskview.AbbreviateList(listed))
	}
	return fmt.Sprintf("%s listened on %s, but the check connects to port %s", process, taskview.AbbreviateList(listed), checked[0])
}

// findCheck returns the definition of a check.
func (x *explainer) findCheck(id machine.CheckID) task.Check {
	for process, c := range x.view.Launch.Task.AllChecks() {
		if process == id.Process && c.Name == id.Check {
			return *c
		}
	}
	return task.Check{}
}

// describeLiveListeners describes the ports of a running process, if the host may be inspected. It
// cannot see into a private network, whose ports are known only once a check has stopped the run.
func (x *explainer) describeLiveListeners(p *machine.ProcessState) string {
	members := make(map[int]bool)
	for _, s := range x.liveMembers(p) {
		members[s.Pid] = true
	}
	if len(members) == 0 || hasPrivateNetwork(x.view) {
		return ""
	}
	sockets, err := x.host.tcpSockets()
	if err != nil {
		return ""
	}
	var ports []string
	for _, port := range slices.Sorted(maps.Keys(sockets.Listeners)) {
		if slices.ContainsFunc(sockets.Listeners[port], func(pid int) bool { return members[pid] }) {
			ports = append(ports, strconv.Itoa(port))
		}
	}
	switch run := p.Last(); {
	case len(ports) > 0:
		return fmt.Sprintf("%s listens on %s", p.Name, taskview.AbbreviateList(ports))
	case run.Healthy == machine.Instant{}:
		return fmt.Sprintf("%s has no open port after %s; it may still be starting", p.Name, format.Duration(taskview.RunDuration(run, x.now)))
	}
	return ""
}
