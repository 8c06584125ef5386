package images

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/netns"
	"github.com/dewarhq/dewar/test/soak"
)

// machine is a home in a network namespace, whose default route ends at a switch of the test.
type machine struct {
	*home
	space, address string
	router         *netns.Switch
	image          string
}

func eachMachine(t *testing.T, ways []way, test func(*machine)) {
	needed(t)
	needs.Program(t, "pasta")
	layer := busybox(t)
	each(t, ways, func(t *testing.T, h *home) {
		m := &machine{home: h, space: netns.Space(t, "m-"+h.name), router: netns.NewSwitch(t, "r-"+h.name, "10.77.0"), image: h.dir + "/image"}
		m.address = m.router.Connect(m.space).Address
		m.run("ip", "-n", m.space, "route", "add", "default", "via", m.router.Address)
		m.run("sh", "-ec", `mkdir "$0"; cd "$0"; tar -xf "$1" ./bin ./etc; chmod 755 .; ln -s /run/resolver/conf etc/resolv.conf`, m.image, layer)
		// The device has the mode that udev gives it, and the name server is systemd-resolved's.
		const script = `mount -t tmpfs tmpfs /dev/net; test -e "$0/no-tun" || mknod -m 666 /dev/net/tun c 10 200; mount --bind "$0/resolv.conf" /etc/resolv.conf; exec "$@"`
		h.write("resolv.conf", "nameserver 127.0.0.53\n")
		h.prefix = append([]string{"nsenter", "--net=/run/netns/" + m.space, "unshare", "--mount", "sh", "-ec", script, h.dir}, h.prefix...)
		t.Cleanup(func() {
			for _, log := range h.glob("tasks/*/brain.log") {
				if t.Failed() {
					t.Log(h.read(strings.TrimPrefix(log, h.dir)))
				}
			}
			h.until("no process is left on the machine", func() bool { return m.run("ip", "netns", "pids", m.space) == "" })
		})
		test(m)
	})
}

func (m *machine) run(argv ...string) string {
	m.t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%q: %v: %s", argv, err, out)
	}
	return words(out)
}

// server returns a task that answers each line at port 80 with its id.
func (m *machine) server(publish, more string) string {
	return fmt.Sprintf(`{name: t, image: %q, isolation: {network: private}, publish: {%s: 80}, resources: {cpu: 1, ram: 256MB},
  processes: [{name: main, restart: always, min_duration: 10ms, argv: [su, web, -c, 'exec nc -ll -p 80 -e sh -c "while read x; do echo $DEWAR_TASK_ID; done"']}%s]}`, m.image, publish, more)
}

func dial(space, host string, port int) (c net.Conn, err error) {
	err = netns.In(space, func() error {
		c, err = net.DialTimeout("tcp4", net.JoinHostPort(host, strconv.Itoa(port)), time.Second)
		return err
	})
	return c, err
}

func ask(c net.Conn, within time.Duration) (answer string) {
	_ = c.SetDeadline(time.Now().Add(within))
	fmt.Fprintln(c)
	fmt.Fscanln(c, &answer)
	return answer
}

// reach waits until a task answers another machine, and returns the connection.
func (m *machine) reach(id string, port int) (c net.Conn) {
	m.t.Helper()
	m.until(id+" answers", func() bool {
		var err error
		if c, err = dial(m.router.Space, m.address, port); err != nil {
			return false
		}
		return strings.HasPrefix(ask(c, 2*time.Second), id) || c.Close() != nil
	})
	m.t.Cleanup(func() { c.Close() })
	return c
}

func (m *machine) port(dir string) int {
	l, err := task.ReadLaunch([]byte(m.read(dir + "/task.json")))
	m.must(err)
	return l.Ports["http"]
}

// pastas returns the processes of that program on the machine.
func (m *machine) pastas() (pids []string) {
	for _, pid := range strings.Fields(m.run("ip", "netns", "pids", m.space)) {
		if name, _ := os.ReadFile("/proc/" + pid + "/comm"); strings.HasPrefix(string(name), "pas") {
			pids = append(pids, pid)
		}
	}
	return pids
}

// kill kills the process that a file of the task a stands for.
func (m *machine) kill(file string) {
	m.t.Helper()
	var p struct{ Pid int }
	m.until(file+" has a process", func() bool {
		if json.Unmarshal([]byte(m.read("tasks/a/"+file)), &p) != nil || file != "network" {
			p.Pid, _ = shim.Holder(m.dir + "/tasks/a/" + file)
		}
		return p.Pid > 1 && syscall.Kill(p.Pid, syscall.SIGKILL) == nil
	})
	m.until("it has died", func() bool { s, err := shim.ReadStat(p.Pid); return err != nil || s.Dead() })
}

// greet starts a server that says hello.
func (m *machine) greet(space, address string) {
	var l net.Listener
	m.must(netns.In(space, func() (err error) { l, err = net.Listen("tcp4", address); return err }))
	m.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Read(make([]byte, 1024))
			_, _ = io.WriteString(c, "HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello")
			c.Close()
		}
	}()
}

// resolve starts a name server on the machine's loopback, for which each name is the router.
func (m *machine) resolve() {
	var c net.PacketConn
	m.must(netns.In(m.space, func() (err error) { c, err = net.ListenPacket("udp4", "127.0.0.53:53"); return err }))
	m.t.Cleanup(func() { c.Close() })
	go func() {
		b := make([]byte, 512)
		for n, from, err := c.ReadFrom(b); err == nil; n, from, err = c.ReadFrom(b) {
			b[2], b[3], b[7] = 0x81, 0x80, 1 // RFC 1035: a response with one answer
			_, _ = c.WriteTo(append(append(b[:n:n], 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4), net.ParseIP(m.router.Address).To4()...), from)
		}
	}()
}

func TestPrivateNetwork(t *testing.T) {
	eachMachine(t, []way{asRoot, forRole, asOrdinary}, func(m *machine) {
		m.greet(m.router.Space, ":7000")
		m.greet(m.space, m.address+":7001")
		m.greet(m.space, "127.0.0.1:7002")
		m.resolve()
		m.start("a", m.server("http", `, {name: first, argv: [wget, -qO-, "http://10.77.0.254:7000"]}, {name: last, final: true, argv: [wget, -qO-, "http://10.77.0.254:7000"]},
  {name: admin, argv: [nc, -ll, -p, "{{thermos.ports[admin]}}", -e, sh, -c, "read x; echo admin"]}`), "--port", "admin=8081")
		m.start("b", m.server("8080", ""))
		m.reach("a", m.port("tasks/a"))
		m.reach("admin", 8081)
		m.reach("b", 8080)
		local, err := dial(m.space, "127.0.0.1", 8080)
		m.must(err)
		defer local.Close()
		m.same("at localhost", ask(local, patience), "b")
		m.same("the first thing that a process does", m.printed("a", "first"), "hello")
		m.same("the machine, and its loopback", m.exec("a", "for at in "+m.address+":7001 127.0.0.1:7002; do wget -qO- http://$at 2>/dev/null || echo ' no'; done"), "hello no")
		m.same("a name", m.exec("a", "nslookup -type=a router.test | grep -o "+m.router.Address), m.router.Address)
		m.same("its own name", m.exec("a", `grep -c "^169.254.1.2 $(hostname)" /etc/hosts`), "1")
		if _, err := dial(m.space, "127.0.0.1", 80); err == nil {
			m.t.Error("port 80 is open on the machine")
		}
		m.says("publish port 8080", "run", m.write("c.yaml", strings.Replace(m.server("8080", ""), "name: main, restart: always,", "name: other,", 1)), "--task-id", "c")
		m.dewar("kill", "a")
		m.same("a final process", m.printed("a", "last"), "hello")
		m.same("pastas", len(m.pastas()), 1)
	})
}

func (m *machine) says(want string, args ...string) {
	m.t.Helper()
	if out, _ := m.try(args...); !strings.Contains(out, want) {
		m.t.Errorf("dewar %s does not say %q: %s", args[0], want, out)
	}
}

func TestNetworkAfterKills(t *testing.T) {
	eachMachine(t, []way{asRoot, asOrdinary}, func(m *machine) {
		m.start("a", m.server("8080", ""))
		m.reach("a", 8080)
		const look = "readlink /proc/self/ns/net"
		namespace := m.exec("a", look)
		m.kill("network")
		c := m.reach("a", 8080)
		m.kill("lock")
		m.until("a supervisor answers", func() bool { _, err := m.try("metrics", "a"); return err == nil })
		m.same("an old connection", ask(c, patience), "a")
		m.kill("network") // no child of this supervisor
		m.reach("a", 8080)
		m.same("the namespace", m.exec("a", look), namespace)
		m.same("runs", len(m.glob("tasks/a/runs/main/*")), 1)
		for n := range soak.Times(m.t, 3) {
			m.until("it restarts", func() bool { _, err := m.try("restart", "a", "main"); return err == nil })
			time.Sleep(rand.N(200 * time.Millisecond)) // any moment of the start will do
			m.kill([]string{"lock", "network", "shim.lock"}[n%3])
			m.reach("a", 8080)
			m.until("there is one pasta", func() bool { return len(m.pastas()) == 1 })
		}
		// The supervisor cannot notice the shim's death before its own.
		m.until("the supervisor is stopped", func() bool {
			pid, _ := shim.Holder(m.dir + "/tasks/a/lock")
			return pid > 1 && syscall.Kill(pid, syscall.SIGSTOP) == nil
		})
		m.kill("shim.lock")
		m.kill("lock")
		m.dewar("kill", "a")
		m.same("pastas", len(m.pastas()), 0)
	})
}

func TestWhatANetworkNeeds(t *testing.T) {
	eachMachine(t, []way{asRoot}, func(m *machine) {
		example, err := os.ReadFile(filepath.Join("../../examples", "fields/network.yaml"))
		m.must(err)
		m.start("a", string(example), "--bind", "profile.image="+m.image)
		m.printed("a", "client")
		m.same("inits of its own, as with any image", m.dewar("exec", "a", "web", "--", "sh", "-c", "grep -c @init /proc/1/cmdline"), "1")
		m.greet(m.router.Space, ":7000")
		plain := m.write("plain.yaml", `{isolation: {network: private}, processes: [{name: p, argv: [busybox, wget, -qO-, "http://10.77.0.254:7000"]}]}`)
		m.dewar("run", plain)
		m.says("ok private network", "doctor")
		m.run("ip", "-n", m.space, "route", "del", "default")
		m.says("warn private network the machine has no default route", "doctor")
		m.says("no default route", "run", plain)
		m.write("no-tun", "")
		m.says("warn private network open /dev/net/tun: no such file", "doctor")
	})
}

// Instances of a job on one agent all have port 80.
func TestNetworkOfAJob(t *testing.T) {
	eachMachine(t, []way{asRoot, asOrdinary}, func(m *machine) {
		file := m.write("job.yaml", "jobs: [{role: www, environment: test, cluster: here, service: true, instances: 2, task: "+m.server("http", "")+"}]")
		m.prefix = append(m.prefix, "env", "TMPDIR="+m.dir, "sh", "-c", `echo $$ > pid; exec "$@"`, "sh")
		ended := make(chan error)
		go func() {
			said, err := m.try("local", "--agents", "1", file)
			m.t.Log(said)
			ended <- err
		}()
		defer func() {
			m.run("sh", "-c", "kill -INT "+m.read("pid"))
			m.must(<-ended)
			m.same("left of the cluster", fmt.Sprint(m.glob("dewar-local-*")), "[]")
		}()
		const tasks = "dewar-local-*/mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/task.json"
		m.until("both are launched", func() bool { return len(m.glob(tasks)) == 2 })
		for n, path := range m.glob(tasks) {
			m.reach(fmt.Sprint("www-test-t-", n), m.port(strings.TrimPrefix(filepath.Dir(path), m.dir)))
		}
	})
}

// A client that tries IPv6 first, as for localhost, has to get to a server that has only IPv4.
func TestPublishedOnAMachineWithIPv6(t *testing.T) {
	needs.File(t, "/proc/net/if_inet6")
	eachMachine(t, []way{asRoot}, func(m *machine) {
		m.run("ip", "-n", m.space, "address", "add", "fd00::2/64", "dev", "r-"+m.name, "nodad")
		m.run("ip", "-n", m.space, "route", "add", "default", "via", "fd00::1")
		m.start("a", m.server("8080", ""))
		m.reach("a", 8080)
		m.must(netns.In(m.space, func() error {
			if c, err := net.Dial("tcp6", "[::1]:8080"); err == nil {
				m.t.Error("a connection by IPv6 is accepted")
				return c.Close()
			}
			return nil
		}))
	})
}
