package evidence

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/procnet"
	"github.com/dewarhq/dewar/internal/text"
)

// writeSockets lists the processes' open sockets and their queue lengths. For a listening
// socket, RECV-Q is the number of connections waiting to be accepted.
func writeSockets(ctx context.Context, w *limitedFile, pids []int) {
	open := socketOwners(ctx, pids)
	if len(open) == 0 {
		return
	}
	w.printf("%-6s %-12s %-30s %-30s %10s %10s  %s\n", "KIND", "STATE", "LOCAL", "REMOTE", "RECV-Q", "SEND-Q", "PROCESS")
	for _, pid := range onePerNetwork(pids) {
		for _, kind := range []string{"tcp", "tcp6", "udp", "udp6", "unix"} {
			writeSocketTable(ctx, w, procDir(pid)+"net/"+kind, kind, open)
		}
	}
}

// onePerNetwork returns one process per network namespace. The main process of an isolated run
// is in a different namespace from its command.
func onePerNetwork(pids []int) (selected []int) {
	seen := make(map[string]bool)
	for _, pid := range pids {
		network, err := os.Readlink(procDir(pid) + "ns/net")
		if err == nil && !seen[network] {
			seen[network] = true
			selected = append(selected, pid)
		}
	}
	return selected
}

// writeSocketTable lists the sockets in a /proc table that the processes have open.
func writeSocketTable(ctx context.Context, w *limitedFile, path, kind string, open map[string]string) {
	table, err := os.Open(path)
	if err != nil {
		return
	}
	defer table.Close()
	lines := bufio.NewScanner(table)
	for lines.Scan() && ctx.Err() == nil && !w.full() {
		line, inode := parseInetSocket(kind, lines.Text())
		if kind == "unix" {
			line, inode = parseUnixSocket(lines.Text())
		}
		if owner := open[inode]; owner != "" {
			w.printf("%s  %s\n", line, owner)
		}
	}
}

// socketOwners maps socket inodes to the processes and descriptors that hold them.
func socketOwners(ctx context.Context, pids []int) map[string]string {
	open := make(map[string]string)
	for _, pid := range pids {
		files, _ := listNumeric(procDir(pid)+"fd", 64<<10)
		for _, fd := range files {
			if ctx.Err() != nil {
				return open
			}
			target, err := os.Readlink(procDir(pid) + "fd/" + fd)
			inode, ok := strings.CutPrefix(target, "socket:[")
			if err != nil || !ok {
				continue
			}
			inode = strings.TrimSuffix(inode, "]")
			if owner := open[inode]; len(owner) < 60 {
				open[inode] = strings.TrimSpace(owner + fmt.Sprintf(" %d:fd%s", pid, fd))
			}
		}
	}
	return open
}

// tcpStates are the names of the states in linux/include/net/tcp_states.h.
var tcpStates = []string{"?", "ESTABLISHED", "SYN_SENT", "SYN_RECV", "FIN_WAIT1", "FIN_WAIT2", "TIME_WAIT", "CLOSE", "CLOSE_WAIT", "LAST_ACK", "LISTEN", "CLOSING", "NEW_SYN_RECV"}

// parseInetSocket parses a line of /proc/<pid>/net/tcp or a similar file. inode is "" if the
// line is not a socket entry.
func parseInetSocket(kind, line string) (row, inode string) {
	f := strings.Fields(line)
	if len(f) < 10 || !strings.HasSuffix(f[0], ":") {
		return "", ""
	}
	state := ""
	if n, err := strconv.ParseUint(f[3], 16, 8); err == nil && strings.HasPrefix(kind, "tcp") && int(n) < len(tcpStates) {
		state = tcpStates[n]
	}
	send, recv, _ := strings.Cut(f[4], ":")
	return fmt.Sprintf("%-6s %-12s %-30s %-30s %10d %10d", kind, state, procnet.ParseAddress(f[1]), procnet.ParseAddress(f[2]), parseHex(recv), parseHex(send)), f[9]
}

func parseHex(s string) uint64 {
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0
	}
	return n
}

// parseUnixSocket parses a line of /proc/<pid>/net/unix.
func parseUnixSocket(line string) (row, inode string) {
	f := strings.Fields(line)
	if len(f) < 7 {
		return "", ""
	}
	path := ""
	if len(f) > 7 {
		path = text.PrintableLines(f[7])
	}
	state := map[string]string{"01": "UNCONNECTED", "02": "CONNECTING", "03": "CONNECTED", "04": "CLOSING"}[f[5]]
	if parseHex(f[3])&0x10000 != 0 { // __SO_ACCEPTCON
		state = "LISTEN"
	}
	return fmt.Sprintf("%-6s %-12s %-30s %-30s %10s %10s", "unix", state, path, "", "", ""), f[6]
}
