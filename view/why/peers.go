package why

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/taskview"
)

// Limits on lookups of a process's task, each of which reads all active tasks.
const (
	maxPeerPorts = 4
	maxClients   = 8
)

// loopbackPortRE matches "localhost:5432", "('127.0.0.1', 5432)" and "-h localhost -p 5432".
var loopbackPortRE = regexp.MustCompile(`(?:localhost|127\.0\.0\.1|\[::1\])(?:[\s:,'"=-]|p|port){1,12}(\d{2,5})\b`)

// explainPeers adds the state of the other tasks on this host that a failing task is connected to,
// or whose address is in the definition or the last output of its failing process.
func (x *explainer) explainPeers(o output) {
	v := x.view
	if v.Shim == 0 || v.Finished() || v.Launch == nil || hasPrivateNetwork(v) {
		return
	}
	sockets, err := usage.ReadSockets("tcp")
	if err != nil {
		return // the explanation is valid without peers
	}
	members, _ := proc.Descendants([]int{v.Shim}, 0) // on error, only mentioned ports are found
	isOwn := func(pid int) bool {
		return slices.ContainsFunc(members, func(s proc.Stat) bool { return s.Pid == pid })
	}
	mentioned := mentionedPorts(definitionText(v, o.id.Process) + "\n" + strings.Join(o.finalLines(maxTailLines), "\n"))
	var ports []int
	for _, port := range slices.Sorted(maps.Keys(sockets.Listeners)) {
		used := mentioned[port] || slices.ContainsFunc(sockets.Clients[port], isOwn)
		if used && !slices.ContainsFunc(sockets.Listeners[port], isOwn) {
			ports = append(ports, port)
		}
	}
	for _, port := range ports[:min(len(ports), maxPeerPorts)] {
		if peer := otherTaskOf(v, sockets.Listeners[port][0]); peer != nil {
			x.explainPeer(o, peer, port)
			x.explainClients(peer, port, slices.DeleteFunc(sockets.Clients[port], isOwn))
		}
	}
}

// explainPeer adds the state of the task that listens on a port. Notifications include the
// explanation, so a task of another user or role is only named.
func (x *explainer) explainPeer(o output, peer *taskdir.View, port int) {
	heading := fmt.Sprintf("port %d of task %s", port, peer.ID)
	if own := x.view.Launch; peer.Launch.User != own.User || peer.Launch.Job.Role != own.Job.Role {
		x.addDetail("uses", fmt.Sprintf(`%s; run "dewar why %s"`, heading, peer.ID))
		return
	}
	x.addDetail("uses", heading+": "+explainAlone(peer, "", true, x.mayRead).Cause)
	x.explainCertificates(o, peer)
}

// explainClients names the other tasks that are connected to a peer, because they may hold its
// locks or its connections.
func (x *explainer) explainClients(peer *taskdir.View, port int, pids []int) {
	var ids []string
	for _, pid := range pids[:min(len(pids), maxClients)] {
		if client := otherTaskOf(peer, pid); client != nil && !slices.Contains(ids, client.ID) {
			ids = append(ids, client.ID)
		}
	}
	if len(ids) > 0 {
		x.addDetail("shared", fmt.Sprintf("port %d also has connections from %s", port, taskview.AbbreviateList(ids)))
	}
}

// otherTaskOf returns the task of a process, or nil if that is unknown or v.
func otherTaskOf(v *taskdir.View, pid int) *taskdir.View {
	owner, err := usage.FindOwner(locationsAround(v), pid)
	if err != nil || owner.Task == nil || owner.Task.Dir == v.Dir {
		return nil
	}
	return owner.Task
}

// definitionText returns the command and environment of a process, and the files of its task.
func definitionText(v *taskdir.View, process string) string {
	p := taskview.Definition(v, process)
	parts := slices.AppendSeq([]string{p.Cmdline, strings.Join(p.Argv, " ")}, maps.Values(p.Env))
	for _, f := range v.Launch.Task.Files {
		parts = append(parts, f.Content)
	}
	return strings.Join(parts, ";")
}

// mentionedPorts returns the ports of the loopback addresses in text.
func mentionedPorts(text string) map[int]bool {
	ports := make(map[int]bool)
	for _, match := range loopbackPortRE.FindAllStringSubmatch(text, -1) {
		port, _ := strconv.Atoi(match[1]) // at most five digits
		ports[port] = true
	}
	return ports
}
