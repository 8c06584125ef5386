package why

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	maxPeerPorts = 4 // of other tasks
	maxClients   = 6 // shown per port
)

var (
	refusedRE = regexp.MustCompile(`(?i)conn(ection )?refused`)
	titleRE   = regexp.MustCompile(`^[\w-]+: [^\x00]*`) // as set by setproctitle; arguments may hold secrets
)

// loopbackPortRE matches "localhost:5432", "('127.0.0.1', 5432)" and "-h localhost -p 5432".
var loopbackPortRE = regexp.MustCompile(`(?:localhost|127\.0\.0\.1|\[::1\])(?:[\s:,'"=-]|p|port){1,12}(\d{2,5})\b`)

// explainPeers follows the local ports that a failing task listens on, is connected to or names,
// and adds who serves them and who else uses them.
func (x *explainer) explainPeers(f *failure) {
	v := x.view
	if v.Shim == 0 || hasPrivateNetwork(v) {
		return
	}
	sockets, err := x.host.tcpSockets()
	if err != nil {
		return // the explanation is valid without peers
	}
	own := taskPIDs(v)
	defined := mentionedPorts(f.definition)
	used := mentionedPorts(f.definition + "\n" + f.errors)
	for _, c := range sockets.Connections {
		if own[c.Client] {
			used[c.Port] = true
		}
	}
	for port, pids := range sockets.Listeners {
		if own[pids[0]] {
			used[port] = true
		}
	}
	served := servedPorts(v.Launch)
	refused := refusedRE.MatchString(f.final)
	var listening []string
	peers := 0
	for _, port := range slices.Sorted(maps.Keys(used)) {
		switch pids := sockets.Listeners[port]; {
		case len(pids) > 0 && own[pids[0]]:
			if slices.Contains(f.pids, pids[0]) {
				listening = append(listening, strconv.Itoa(port))
			}
			x.explainClients(&sockets, port, own)
		case peers == maxPeerPorts:
		case len(pids) > 0:
			peers++
			owner := x.host.findOwner(pids[0])
			if owner.PID != 0 && slices.Contains(served, strconv.Itoa(port)) {
				x.addf("port", "%d is in use by %s", port, owner)
			}
			if owner.Task != nil && owner.Task.Dir != v.Dir {
				x.explainPeer(f, owner.Task, port)
				var quotable map[int]bool
				if x.mayQuote(owner.Task) {
					quotable = taskPIDs(owner.Task)
				}
				x.explainClients(&sockets, port, quotable)
			}
		case slices.Contains(served, strconv.Itoa(port)):
		case refused || (defined[port] && len(f.pids) > 0): // logs also have the ports of clients
			peers++
			x.explainClosedPort(f, port, refused && defined[port] && len(f.pids) > 0)
		}
	}
	if len(listening) > 0 && refusedRE.MatchString(x.Cause) {
		x.addf("port", "%s listens on %s", f.process, taskview.AbbreviateList(listening))
	}
}

// taskPIDs returns the processes of a task, or none if they cannot be listed.
func taskPIDs(v *taskdir.View) map[int]bool {
	if v.Shim == 0 {
		return nil
	}
	pids := make(map[int]bool)
	members, _ := proc.Descendants([]int{v.Shim}, 0)
	for _, s := range members {
		pids[s.Pid] = true
	}
	return pids
}

// explainClosedPort adds the newest task that was meant to listen on a port. Without one, the port
// is named only if it is suspect: an exited process may have been its server.
func (x *explainer) explainClosedPort(f *failure, port int, suspect bool) {
	if udp, _ := x.host.udpSockets(); len(udp.Listeners[port]) > 0 {
		return
	}
	var peer *taskdir.View
	views, _ := x.host.allTasks() // on error, only the port is named
	for _, v := range views {
		if v.Launch == nil || !slices.Contains(servedPorts(v.Launch), strconv.Itoa(port)) {
			continue
		}
		if own := x.view.Launch; v.Launch.Task.Name == own.Task.Name && v.Launch.Job == own.Job {
			continue // the same service
		}
		if peer == nil || v.Launch.Launched > peer.Launch.Launched {
			peer = v
		}
	}
	if peer != nil || suspect {
		x.addf("port", "nothing listens on %d, which this task names", port)
	}
	if peer != nil {
		x.explainPeer(f, peer, port)
	}
}

// mayQuote reports whether the explanation may do more than name another task. Notifications
// include it, so it must not reach a user, role or receiver that the peer does not have.
func (x *explainer) mayQuote(peer *taskdir.View) bool {
	own, other := x.view.Launch, peer.Launch
	if own.User != other.User || own.Job.Role != other.Job.Role {
		return false
	}
	return own.Task.Notify == nil || (other.Task.Notify != nil && *own.Task.Notify == *other.Task.Notify)
}

// explainPeer adds the state of the task that serves a port.
func (x *explainer) explainPeer(f *failure, peer *taskdir.View, port int) {
	heading := fmt.Sprintf("port %d of task %s", port, peer.ID)
	if !x.mayQuote(peer) {
		x.addDetail("uses", fmt.Sprintf(`%s; run "dewar why %s"`, heading, peer.ID))
		return
	}
	x.addDetail("uses", heading+": "+explainAlone(peer, "", true, x.mayRead).Cause)
	x.explainCertificates(f, peer)
	x.addDetail("next", fmt.Sprintf(`run "dewar why %s"`, peer.ID))
}

// explainClients names the processes that are connected to a port, because they may hold the
// server's locks or use up its connections. A server with a process for each connection often
// shows the connection's state in the title of that process, which is added if its PID is quotable.
func (x *explainer) explainClients(sockets *usage.Sockets, port int, quotable map[int]bool) {
	type client struct {
		name, title string
		count       int
	}
	var clients []client
	index := make(map[string]int)
	untraced := 0
	for _, c := range sockets.Connections {
		if c.Port != port || c.Client == 0 {
			continue
		}
		owner := x.host.findOwner(c.Client)
		if owner.Command == unknownCommand {
			untraced++
			continue
		}
		if isDewar(owner) {
			continue
		}
		name := owner.String()
		if owner.Task != nil {
			name = owner.Process + " in task " + owner.Task.ID
		}
		title := ""
		if quotable[c.Server] && !slices.Contains(sockets.Listeners[port], c.Server) {
			cmdline, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", c.Server)) // it may have exited
			title = strings.TrimSpace(titleRE.FindString(string(cmdline)))
		}
		key := name + lineKind(title)
		if _, ok := index[key]; !ok {
			index[key] = len(clients)
			clients = append(clients, client{name: name, title: title})
		}
		clients[index[key]].count++
	}
	for _, c := range clients[:min(len(clients), maxClients)] {
		if c.title != "" {
			c.title = fmt.Sprintf(", served by %q", c.title)
		}
		x.addDetail("client", fmt.Sprintf("%s has %s to port %d%s", c.name, text.Count(c.count, "connection"), port, c.title))
	}
	if untraced > 0 {
		x.addDetail("client", fmt.Sprintf("not identified for %s to port %d", text.Count(untraced, "connection"), port))
	}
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
