package test

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/netns"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The user, rlimits and umask of a process override the task's, for that process only.
func TestProcessAttributeEffects(t *testing.T) {
	needs.Root(t)
	const workload = `mkdir -p $dir/$DEWAR_PROCESS; cd $dir/$DEWAR_PROCESS; head -c 9K /dev/zero >file; stat -c '%U %a %s' file`
	dir := sharedDir(t, "")
	must(t, os.Chmod(dir, 0o777))
	f := newSharedFixture(t)
	f.dewar(0, "run", "--task-id", "t", f.writeTask(`{user: nobody, umask: 077, rlimits: {fsize: 4KB}, processes: [
		{name: plain, cmdline: %[1]q},
		{name: own, cmdline: %[1]q, user: daemon, umask: 027, rlimits: {fsize: 8KB}}]}`, "dir="+dir+"; "+workload))
	checkEqual(t, "the file of the plain process", "nobody 600 4096\n", f.read("t", ".logs/plain/0/stdout"))
	checkEqual(t, "the file of the process with overrides", "daemon 640 8192\n", f.read("t", ".logs/own/0/stdout"))
}

// The second process starts only after max_runtime has stopped the first.
func TestRuntimeAndConcurrencyEffects(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	start := time.Now()
	f.dewar(0, "run", "--task-id", "t", f.writeTask(`{max_concurrency: 1, max_failures: 0, processes: [
		{name: first, cmdline: "sleep 100; touch survived", max_runtime: 1s},
		{name: second, cmdline: "date +%%s%%N"}]}`))
	var started int64
	_, err := fmt.Sscan(f.read("t", ".logs/second/0/stdout"), &started)
	must(t, err)
	if delay := time.Unix(0, started).Sub(start); delay < time.Second {
		t.Errorf("the second process started after %v, while the first was running", delay)
	}
	if exists(f.sandbox("t", "survived")) {
		t.Error("the first process was not stopped")
	}
}

// A rootfs hides the host's files, and the kernel protects a command with pid1 from its own SIGKILL.
func TestRootFSAndPID1Effects(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	programs.Container(t)
	root := sharedDir(t, "")
	must(t, exec.Command("install", "-D", needs.Program(t, "busybox"), root+"/bin/sh").Run())
	workload := "test -e " + hostFile(t, "/var/tmp", 0o644) + " || echo hidden; kill -KILL $$; echo survived"
	f := newFixture(t)
	f.dewar(0, "run", "--task-id", "t", f.writeTask(`{isolation: {rootfs: %q, pid: private}, max_failures: 0, processes: [
		{name: plain, cmdline: %[2]q}, {name: init, cmdline: %[2]q, pid1: true}]}`, root, workload))
	checkEqual(t, "without pid1", "hidden\n", f.read("t", ".logs/plain/0/stdout"))
	checkEqual(t, "with pid1", "hidden\nsurvived\n", f.read("t", ".logs/init/0/stdout"))
}

// A task with a private network listens on a port that is in use on its host, and publishes it as another.
func TestPrivateNetworkEffect(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	needs.Program(t, "pasta")
	needs.File(t, "/dev/net/tun")
	programs.Container(t)
	f := newSharedFixture(t)
	host := netns.New(t, "host")
	router := netns.NewSwitch(t, "router", "10.77.0")
	address := router.Connect(host).Address
	must(t, exec.Command(needs.Program(t, "ip"), "-n", host, "route", "add", "default", "via", router.Address).Run())
	must(t, netns.Do(host, func() error {
		listener, err := net.Listen("tcp4", ":80")
		must(t, err)
		t.Cleanup(func() { listener.Close() })
		f.start(`{isolation: {network: private}, publish: {8080: 80},
			processes: [{name: p, argv: [%q, nc, -ll, -p, "80", -e, sh, -c, "while read line; do echo task; done"]}]}`, needs.Program(t, "busybox"))
		return nil
	}))
	reply := make([]byte, len("task"))
	readReply := func() error {
		conn, err := net.DialTimeout("tcp4", address+":8080", 5*time.Second)
		if err != nil {
			return err
		}
		defer conn.Close()
		must(t, conn.SetDeadline(time.Now().Add(10*time.Second)))
		if _, err := fmt.Fprintln(conn); err != nil { // Debian 12's pasta completes the handshake only with data
			return err
		}
		_, err = io.ReadFull(conn, reply)
		return err
	}
	wait.Until(t, "a reply on the published port", func() bool { return netns.Do(router.Namespace, readReply) == nil })
	checkEqual(t, "the reply", "task", string(reply))
	f.dewar(0, "kill", "--now", "t")
}
