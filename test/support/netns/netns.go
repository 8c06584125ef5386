// Package netns connects network namespaces with cables that a test can unplug.
//
//	namespace n1 ══ cable ══╗
//	namespace n2 ══ cable ══╬══ switch, in its own namespace
//	namespace n3 ══ cable ══╝
//
// "ip netns exec NAME" starts programs in a namespace. A namespace can be connected to several
// switches. An unplugged cable drops packets silently. The host's network is not changed:
// processes there reach a namespace through sockets that they create with Do.
package netns

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// New creates a network namespace with only a loopback device, and returns its name. The
// namespace is removed when the test finishes.
func New(t testing.TB, name string) string {
	t.Helper()
	needs.Root(t)
	name = fmt.Sprintf("dewar-%d-%s", os.Getpid(), name)
	ip(t, "netns", "add", name)
	t.Cleanup(func() { ip(t, "netns", "delete", name) })
	ip(t, "-n", name, "link", "set", "lo", "up")
	return name
}

// Do calls f on a thread in a namespace. Sockets that f creates stay in that namespace,
// wherever they are used. The thread returns to its original namespace instead of exiting,
// because its exit would kill the processes that tests have started from it (Pdeathsig).
func Do(namespace string, f func() error) error {
	original, err := os.Open("/proc/thread-self/ns/net") // any thread will do: all are in the same namespace
	if err != nil {
		return err
	}
	defer original.Close()
	target, err := os.Open(filepath.Join("/run/netns", namespace))
	if err != nil {
		return err
	}
	defer target.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Setns(int(target.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter %s: %w", namespace, err)
	}
	defer func() {
		if err := unix.Setns(int(original.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other goroutines would run in the wrong namespace
		}
	}()
	return f()
}

// Switch is a bridge that connects namespaces.
type Switch struct {
	Namespace string // the switch's own namespace
	Address   string // the switch's own address

	t    testing.TB
	name string
	net  string // the first three octets of all addresses
	last int
}

// NewSwitch creates a switch for a network such as "10.0.0". name is also the name of the
// device in each connected namespace.
func NewSwitch(t testing.TB, name, net string) *Switch {
	t.Helper()
	s := &Switch{Namespace: New(t, name), Address: net + ".254", t: t, name: name, net: net}
	ip(t, "-n", s.Namespace, "link", "add", name, "type", "bridge")
	ip(t, "-n", s.Namespace, "address", "add", s.Address+"/24", "dev", name)
	ip(t, "-n", s.Namespace, "link", "set", name, "up")
	return s
}

// Cable connects a namespace to a switch.
type Cable struct {
	Address string // the namespace's address

	s    *Switch
	port string
}

// Connect assigns the next address to a namespace and plugs in its cable.
func (s *Switch) Connect(namespace string) *Cable {
	s.t.Helper()
	s.last++
	c := &Cable{Address: fmt.Sprintf("%s.%d", s.net, s.last), s: s, port: fmt.Sprintf("port%d", s.last)}
	ip(s.t, "-n", s.Namespace, "link", "add", c.port, "type", "veth", "peer", "name", s.name, "netns", namespace)
	ip(s.t, "-n", s.Namespace, "link", "set", c.port, "up")
	ip(s.t, "-n", namespace, "address", "add", c.Address+"/24", "dev", s.name)
	ip(s.t, "-n", namespace, "link", "set", s.name, "up")
	c.Plug()
	return c
}

// Unplug interrupts the connection.
func (c *Cable) Unplug() {
	c.s.t.Helper()
	ip(c.s.t, "-n", c.s.Namespace, "link", "set", c.port, "nomaster")
}

// Plug restores the connection.
func (c *Cable) Plug() {
	c.s.t.Helper()
	ip(c.s.t, "-n", c.s.Namespace, "link", "set", c.port, "master", c.s.name)
}

func ip(t testing.TB, args ...string) {
	t.Helper()
	if out, err := exec.Command(needs.Program(t, "ip"), args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
