package images

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/netns"
	"github.com/dewarhq/dewar/test/support/soak"
)

// netHost is a fixture in a network namespace, whose default route leads to a switch of the
// test.
type netHost struct {
	*fixture
	namespace, address string
	router             *netns.Switch
	image              string
}

func forEachNetHost(t *testing.T, modes []mode, test func(*netHost)) {
	requireImages(t)
	needs.Program(t, "pasta")
	layer := busyboxLayer(t)
	forEachMode(t, modes, func(t *testing.T, f *fixture) {
		m := &netHost{fixture: f, namespace: netns.New(t, "m-"+f.name), router: netns.NewSwitch(t, "r-"+f.name, "10.77.0"), image: f.dir + "/image"}
		m.address = m.router.Connect(m.namespace).Address
		m.run("ip", "-n", m.namespace, "route", "add", "default", "via", m.router.Address)
		m.run("sh", "-ec", `mkdir "$0"; cd "$0"; tar -xf "$1" ./bin ./etc; chmod 755 .; ln -s /run/resolver/conf etc/resolv.conf`, m.image, layer)
		// The device has the mode that udev gives it, and the name server is systemd-resolved's.
		const script = `mount -t tmpfs tmpfs /dev/net; test -e "$0/no-tun" || mknod -m 666 /dev/net/tun c 10 200; mount --bind "$0/resolv.conf" /etc/resolv.conf; exec "$@"`
		f.write("resolv.conf", "nameserver 127.0.0.53\n")
		f.prefix = append([]string{"nsenter", "--net=/run/netns/" + m.namespace, "unshare", "--mount", "sh", "-ec", script, f.dir}, f.prefix...)
		t.Cleanup(func() {
			for _, log := range f.glob("tasks/*/brain.log") {
				if t.Failed() {
					t.Log(f.read(strings.TrimPrefix(log, f.dir)))
				}
			}
			f.waitUntil("all processes in the namespace to exit", func() bool { return m.run("ip", "netns", "pids", m.namespace) == "" })
		})
		test(m)
	})
}

func (n *netHost) run(argv ...string) string {
	n.t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%q: %v: %s", argv, err, out)
	}
	return collapseSpace(out)
}

// serverTask returns a task that replies to each line on port 80 with its ID.
func (n *netHost) serverTask(publish, more string) string {
	return fmt.Sprintf(`{name: t, image: %q, isolation: {network: private}, publish: {%s: 80}, resources: {cpu: 1, ram: 256MB},
  processes: [{name: main, restart: always, min_duration: 10ms, argv: [su, web, -c, 'exec nc -ll -p 80 -e sh -c "while read x; do echo $DEWAR_TASK_ID; done"']}%s]}`, n.image, publish, more)
}

func dial(space, host string, port int) (c net.Conn, err error) {
	err = netns.Do(space, func() error {
		c, err = net.DialTimeout("tcp4", net.JoinHostPort(host, strconv.Itoa(port)), time.Second)
		return err
	})
	return c, err
}

func roundTrip(c net.Conn, timeout time.Duration) (reply string) {
	_ = c.SetDeadline(time.Now().Add(timeout))
	fmt.Fprintln(c)
	fmt.Fscanln(c, &reply)
	return reply
}

// connect waits until a task replies to another host, and returns the connection.
func (n *netHost) connect(id string, port int) (c net.Conn) {
	n.t.Helper()
	n.waitUntil(id+" to reply", func() bool {
		var err error
		if c, err = dial(n.router.Namespace, n.address, port); err != nil {
			return false
		}
		return strings.HasPrefix(roundTrip(c, 2*time.Second), id) || c.Close() != nil
	})
	n.t.Cleanup(func() { c.Close() })
	return c
}

func (n *netHost) port(dir string) int {
	l, err := task.ReadLaunch([]byte(n.read(dir + "/task.json")))
	n.must(err)
	return l.Ports["http"]
}

// pastaPIDs returns the pasta processes on the host.
func (n *netHost) pastaPIDs() (pids []string) {
	for _, pid := range strings.Fields(n.run("ip", "netns", "pids", n.namespace)) {
		if name, _ := os.ReadFile("/proc/" + pid + "/comm"); strings.HasPrefix(string(name), "pas") {
			pids = append(pids, pid)
		}
	}
	return pids
}

// kill kills the process that is recorded in, or holds the lock on, a file of the task a.
func (n *netHost) kill(file string) {
	n.t.Helper()
	var p struct{ Pid int }
	n.waitUntil(file+" to name a process", func() bool {
		if json.Unmarshal([]byte(n.read("tasks/a/"+file)), &p) != nil || file != "network" {
			p.Pid, _ = filelock.Holder(n.dir + "/tasks/a/" + file)
		}
		return p.Pid > 1 && syscall.Kill(p.Pid, syscall.SIGKILL) == nil
	})
	n.waitUntil("the process to die", func() bool { s, err := proc.ReadStat(p.Pid); return err != nil || s.Dead() })
}

// serveHello starts an HTTP server that responds with hello.
func (n *netHost) serveHello(space, address string) {
	var l net.Listener
	n.must(netns.Do(space, func() (err error) { l, err = net.Listen("tcp4", address); return err }))
	n.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Read(make([]byte, 1024))
			_, _ = io.WriteString(c, "HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello")
			c.Close()
		}
	}()
}

// serveDNS starts a name server that resolves every name to the router.
func (n *netHost) serveDNS(space, address string) {
	var c net.PacketConn
	n.must(netns.Do(space, func() (err error) { c, err = net.ListenPacket("udp", net.JoinHostPort(address, "53")); return err }))
	n.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 512)
		for size, from, err := c.ReadFrom(b); err == nil; size, from, err = c.ReadFrom(b) {
			b[2], b[3], b[7] = 0x81, 0x80, 1 // RFC 1035: a response with one answer
			_, _ = c.WriteTo(append(append(b[:size:size], 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4), net.ParseIP(n.router.Address).To4()...), from)
		}
	}()
}

func TestPrivateNetwork(t *testing.T) {
	forEachNetHost(t, []mode{asRoot, forRole, asOrdinary}, func(m *netHost) {
		m.serveHello(m.router.Namespace, ":7000")
		m.serveHello(m.namespace, m.address+":7001")
		m.serveHello(m.namespace, "127.0.0.1:7002")
		m.serveDNS(m.namespace, "127.0.0.53")
		m.start("a", m.serverTask("http", `, {name: first, argv: [wget, -qO-, "http://10.77.0.254:7000"]}, {name: last, final: true, argv: [wget, -qO-, "http://10.77.0.254:7000"]},
  {name: admin, argv: [nc, -ll, -p, "{{thermos.ports[admin]}}", -e, sh, -c, "read x; echo admin"]}`), "--port", "admin=8081")
		m.start("b", m.serverTask("8080", ""))
		m.connect("a", m.port("tasks/a"))
		m.connect("admin", 8081)
		m.connect("b", 8080)
		local, err := dial(m.namespace, "127.0.0.1", 8080)
		m.must(err)
		defer local.Close()
		m.checkEqual("at localhost", roundTrip(local, waitTimeout), "b")
		m.checkEqual("the first thing that a process does", m.waitForOutput("a", "first"), "hello")
		m.checkEqual("the machine, and its loopback", m.exec("a", "for at in "+m.address+":7001 127.0.0.1:7002; do wget -qO- http://$at 2>/dev/null || echo ' no'; done"), "hello no")
		m.checkEqual("a name", m.exec("a", "nslookup -type=a router.test | grep -o "+m.router.Address), m.router.Address)
		m.checkEqual("its own name", m.exec("a", `grep -c "^169.254.1.2 $(hostname)" /etc/hosts`), "1")
		if _, err := dial(m.namespace, "127.0.0.1", 80); err == nil {
			m.t.Error("port 80 is open on the host")
		}
		m.wantOutput("publish port 8080", "run", m.write("c.yaml", strings.Replace(m.serverTask("8080", ""), "name: main, restart: always,", "name: other,", 1)), "--task-id", "c")
		m.dewar("kill", "a")
		m.checkEqual("a final process", m.waitForOutput("a", "last"), "hello")
		m.checkEqual("pastas", len(m.pastaPIDs()), 1)
	})
}

func TestNetworkAfterKills(t *testing.T) {
	needs.FullCheck(t)
	forEachNetHost(t, []mode{asRoot, asOrdinary}, func(m *netHost) {
		m.start("a", m.serverTask("8080", ""))
		m.connect("a", 8080)
		const readNetns = "readlink /proc/self/ns/net"
		namespace := m.exec("a", readNetns)
		m.kill("network")
		c := m.connect("a", 8080)
		m.kill("lock")
		m.waitUntil("a supervisor to respond", func() bool { _, err := m.try("metrics", "a"); return err == nil })
		m.checkEqual("an old connection", roundTrip(c, waitTimeout), "a")
		m.kill("network") // not a child of this supervisor
		m.connect("a", 8080)
		m.checkEqual("the namespace", m.exec("a", readNetns), namespace)
		m.checkEqual("runs", len(m.glob("tasks/a/runs/main/*")), 1)
		rng := soak.NewRand(m.t)
		for n := range soak.Times(m.t, 3) {
			m.waitUntil("the restart to be accepted", func() bool { _, err := m.try("restart", "a", "main"); return err == nil })
			time.Sleep(rng.Duration(200 * time.Millisecond)) // any moment of the start will do
			m.kill([]string{"lock", "network", "shim.lock"}[n%3])
			m.connect("a", 8080)
			m.waitUntil("exactly one pasta", func() bool { return len(m.pastaPIDs()) == 1 })
		}
		// The supervisor cannot notice the shim's death before its own.
		m.waitUntil("the supervisor to stop", func() bool {
			pid, _ := filelock.Holder(m.dir + "/tasks/a/lock")
			return pid > 1 && syscall.Kill(pid, syscall.SIGSTOP) == nil
		})
		m.kill("shim.lock")
		m.kill("lock")
		m.dewar("kill", "a")
		m.checkEqual("pastas", len(m.pastaPIDs()), 0)
	})
}

func TestNetworkPrerequisites(t *testing.T) {
	forEachNetHost(t, []mode{asRoot}, func(m *netHost) {
		example, err := os.ReadFile(filepath.Join("../../examples", "fields/network.yaml"))
		m.must(err)
		m.start("a", string(example), "--bind", "profile.image="+m.image)
		m.waitForOutput("a", "client")
		m.checkEqual("inits of its own, as with any image", m.dewar("exec", "a", "web", "--", "sh", "-c", "grep -c @init /proc/1/cmdline"), "1")
		m.serveHello(m.router.Namespace, ":7000")
		plain := m.write("plain.yaml", `{isolation: {network: private}, processes: [{name: p, argv: [busybox, wget, -qO-, "http://10.77.0.254:7000"]}]}`)
		m.dewar("run", plain)
		m.wantOutput("ok private network", "doctor")
		m.run("ip", "-n", m.namespace, "route", "del", "default")
		m.wantOutput("warn private network the host has no default route", "doctor")
		m.wantOutput("no default route", "run", plain)
		m.write("no-tun", "")
		m.wantOutput("warn private network open /dev/net/tun: no such file", "doctor")
	})
}

// Instances of a job on one agent all have port 80.
func TestJobWithPrivateNetwork(t *testing.T) {
	forEachNetHost(t, []mode{asRoot, asOrdinary}, func(m *netHost) {
		file := m.write("job.yaml", "jobs: [{role: www, environment: test, cluster: here, service: true, instances: 2, task: "+m.serverTask("http", "")+"}]")
		m.prefix = append(m.prefix, "env", "TMPDIR="+m.dir, "sh", "-c", `echo $$ > pid; exec "$@"`, "sh")
		exited := make(chan error)
		go func() {
			out, err := m.try("local", "--agents", "1", file)
			m.t.Log(out)
			exited <- err
		}()
		defer func() {
			m.run("sh", "-c", "kill -INT "+m.read("pid"))
			m.must(<-exited)
			m.checkEqual("remaining cluster files", fmt.Sprint(m.glob("dewar-local-*")), "[]")
		}()
		const tasks = "dewar-local-*/mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/task.json"
		m.waitUntil("both tasks to launch", func() bool { return len(m.glob(tasks)) == 2 })
		for n, path := range m.glob(tasks) {
			m.connect(fmt.Sprint("www-test-t-", n), m.port(strings.TrimPrefix(filepath.Dir(path), m.dir)))
		}
	})
}

// A client that tries IPv6 first, as for localhost, must still reach an IPv4-only server.
func TestPublishOnIPv6Host(t *testing.T) {
	needs.File(t, "/proc/net/if_inet6")
	forEachNetHost(t, []mode{asRoot}, func(m *netHost) {
		m.run("ip", "-n", m.namespace, "address", "add", "fd00::2/64", "dev", "r-"+m.name, "nodad")
		m.run("ip", "-n", m.namespace, "route", "add", "default", "via", "fd00::1")
		m.start("a", m.serverTask("8080", ""))
		m.connect("a", 8080)
		m.must(netns.Do(m.namespace, func() error {
			if c, err := net.Dial("tcp6", "[::1]:8080"); err == nil {
				m.t.Error("an IPv6 connection was accepted")
				return c.Close()
			}
			return nil
		}))
	})
}
