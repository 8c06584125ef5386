package images

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestNameServers(t *testing.T) {
	forEachNetHost(t, []mode{asRoot, asOrdinary}, func(m *netHost) {
		for i, server := range []struct{ space, address string }{{m.router.Namespace, m.router.Address}, {m.namespace, "::1"}} {
			m.serveDNS(server.space, server.address)
			m.write("resolv.conf", "nameserver "+server.address+"\n")
			id := fmt.Sprint("t", i)
			m.start(id, m.serverTask(fmt.Sprint(8080+i), ""))
			m.connect(id, 8080+i)
			m.checkEqual("a name from "+server.address, m.exec(id, "nslookup -type=a router.test | grep -A1 ^Name | grep -o "+m.router.Address), m.router.Address)
		}
	})
}

// Whatever the version of pasta, the warnings agree with what it does.
func TestPastaWarnings(t *testing.T) {
	forEachNetHost(t, []mode{asRoot, asOrdinary}, func(m *netHost) {
		file := m.write("a.yaml", strings.Replace(m.serverTask("8080", ""), "echo $DEWAR_TASK_ID", `echo a\$(netstat -tn | grep -c 127.0.0.1:80)`, 1))
		m.t.Cleanup(func() { _, _ = m.try("kill", "a") }) // it may not have started
		started := m.dewar("run", "--detach", "--task-id", "a", file)
		m.connect("a", 8080)
		local, err := dial(m.namespace, "127.0.0.1", 8080)
		m.must(err)
		defer local.Close()
		fromLoopback := roundTrip(local, waitTimeout) != "a0"
		const warning = "arrives from 127.0.0.1"
		m.checkEqual("run warns", strings.Contains(started, warning), fromLoopback)
		doctor, _ := m.try("doctor") // the exit status depends on the host
		m.checkEqual("doctor warns", strings.Contains(doctor, warning), fromLoopback)
		if !strings.Contains(doctor, "can connect a network namespace") {
			m.t.Errorf("doctor could not probe the network:\n%s", doctor)
		}
	})
}

// The pasta of doctor's probe belongs to no task, so nothing else would ever stop it.
func TestKilledDoctorLeavesNoPasta(t *testing.T) {
	forEachNetHost(t, []mode{asRoot, asOrdinary}, func(m *netHost) {
		const pauseDoctor = "#!/bin/sh\nkill -STOP $PPID\nexec %s \"$@\"\n"
		m.must(os.Chmod(m.write("pasta", fmt.Sprintf(pauseDoctor, needs.Program(m.t, "pasta"))), 0o755))
		m.prefix = append(m.prefix, "env", "PATH="+m.dir+":/usr/bin:/bin")
		var doctor sync.WaitGroup
		doctor.Go(func() { _, _ = m.try("doctor") }) // it is killed
		var pasta proc.Stat
		m.waitUntil("pasta to finish its setup by entering an empty root", func() bool {
			for _, name := range m.pastaPIDs() {
				pid, err := strconv.Atoi(name)
				m.must(err)
				if root, err := os.ReadDir("/proc/" + name + "/root"); err == nil && len(root) == 0 {
					pasta, err = proc.ReadStat(pid)
					m.must(err)
					return true
				}
			}
			return false
		})
		m.t.Cleanup(func() {
			if proc.Alive(pasta.Pid, pasta.Start) {
				m.must(syscall.Kill(pasta.Pid, syscall.SIGKILL))
			}
		})
		m.must(syscall.Kill(pasta.Ppid, syscall.SIGKILL))
		doctor.Wait()
		m.waitUntil("pasta to exit", func() bool { return !proc.Alive(pasta.Pid, pasta.Start) })
	})
}

func TestStartReclaimsIDRange(t *testing.T) {
	forEachNetHost(t, []mode{asRoot}, func(m *netHost) {
		m.start("a", m.serverTask("8080", ""))
		m.connect("a", 8080)
		first := m.firstID("a")
		m.exec("a", "echo kept >$DEWAR_SANDBOX/data")
		m.dewar("kill", "--now", "a")
		m.dewar("start", "a")
		m.connect("a", 8080)
		m.checkEqual("first ID", m.firstID("a"), first)
		m.checkEqual("data", m.exec("a", "echo more >>$DEWAR_SANDBOX/data; cat $DEWAR_SANDBOX/data"), "kept more")
	})
}
