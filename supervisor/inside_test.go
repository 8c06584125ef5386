package supervisor

import (
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// beInside serves HTTP and gRPC's health protocol at an address, and HTTP at a unix
// socket. It writes a heartbeat file once, and notes each POST. It runs until a signal
// ends it.
func beInside(told, addr, socket, beat string) error {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Type") == "application/grpc" {
			w.Header().Set("Trailer", "Grpc-Status")
			_, _ = io.WriteString(w, "\x00\x00\x00\x00\x02\x08\x01") // SERVING
			w.Header().Set("Grpc-Status", "0")
			return
		}
		if r.Method == http.MethodPost {
			appendTo(told, r.URL.Path+"\n")
		}
		_, _ = io.WriteString(w, "ok")
	})
	server := &http.Server{Handler: handler, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	if err := os.WriteFile(beat, nil, 0o644); err != nil {
		return err
	}
	local, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go server.Serve(local) //nolint:errcheck // the other server reports errors
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return server.Serve(l)
}

// TestAskedFromInside: the checks and calls of a task with isolation use the task's
// network and its /tmp, and not those of the machine, where another program may have
// the same port.
func TestAskedFromInside(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	outside, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer outside.Close()
	others := task.Port(strconv.Itoa(outside.Addr().(*net.TCPAddr).Port))
	port := task.Port(strconv.Itoa(freePort(t)))
	h, unixHTTP := task.DefaultHTTP(), task.DefaultHTTP()
	h.Port, unixHTTP.Socket = port, "/tmp/web.sock"
	checks := map[string]task.Check{
		"http": {HTTP: &h}, "unix": {HTTP: &unixHTTP},
		"tcp": {TCP: &task.TCPCheck{Port: port}}, "grpc": {GRPC: &task.GRPCCheck{Port: port}},
		"file":  {File: &task.FileCheck{Path: "/tmp/beat", MaxAge: long}},
		"other": {TCP: &task.TCPCheck{Port: others}},
	}
	for name, c := range map[string]struct{ pid, user string }{
		"a pid namespace": {pid: "private"}, "none": {pid: "host"}, "a user of its own": {pid: "private", user: "nobody"},
	} {
		t.Run(name, func(t *testing.T) {
			p := sh("web", "")
			p.User = c.user
			p.Argv = []string{"/mnt/" + filepath.Base(self), "payload", "inside", "/tmp/told", "127.0.0.1:" + string(port), "/tmp/web.sock", "/tmp/beat"}
			for name, how := range checks {
				d := task.DefaultCheck()
				d.Name, d.HTTP, d.TCP, d.GRPC, d.File = name, how.HTTP, how.TCP, how.GRPC, how.File
				d.Interval, d.Timeout, d.InitialInterval, d.Action = 100e6, long, 0, task.NoAction
				p.Checks = append(p.Checks, d)
			}
			ownPort := h
			ownPort.Method, ownPort.Endpoint, ownPort.Expect = http.MethodPost, "/leave", ""
			p.PreStop = &task.PreStop{HTTP: &ownPort, Timeout: long}
			spec := tasks(p)
			spec.FinalizationWait = 10 * long
			health := task.DefaultCheck() // the task's own check works, though no process has the task's own user
			health.Name, health.TCP, health.Interval, health.Timeout = "health", &task.TCPCheck{Port: port}, 100e6, long
			spec.Check = &health
			spec.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{
				Port: port, GracefulEndpoint: "/quit", GracefulShutdownWait: 200e6, ShutdownEndpoint: "/abort", ShutdownWait: 200e6,
			}}
			w := newIsolatedWorld(t, func(i *task.Isolation) {
				i.PID, i.Tmp, i.Network = task.Scope(c.pid), task.Private, task.NetworkNone
				i.Volumes = []task.Volume{{Source: filepath.Dir(self), Target: "/mnt", ReadOnly: true}}
			}, spec)
			w.start()
			w.untilVerdict("health", judge.Healthy)
			for name := range checks {
				if name != "other" {
					w.untilVerdict(name, judge.Healthy)
				}
			}
			w.untilVerdict("other", judge.Unhealthy)
			w.ask(control.PathKill, `{"grace":"5m"}`, 200)
			w.finished()
			if diff := cmp.Diff("/quit\n/abort\n/leave\n", w.text(".tmp/told")); diff != "" {
				t.Errorf("it was told (-want +got):\n%s", diff)
			}
		})
	}
}

// TestFileOfARootFileSystem: a heartbeat file is looked for where the process writes
// it, and a link in the task's root file system cannot lead outside.
func TestFileOfARootFileSystem(t *testing.T) {
	root := busyboxRoot(t, "ln -s /bin/beat $0/beat")
	p := sh("web", "")
	p.Argv = []string{"/bin/sh", "-c", "busybox touch /bin/beat; exec busybox sleep 1000"}
	c := task.DefaultCheck()
	c.Name, c.File, c.Interval, c.InitialInterval, c.Action = "beat", &task.FileCheck{Path: "/beat", MaxAge: long}, 100e6, 0, task.NoAction
	p.Checks = []task.Check{c}
	w := newIsolatedWorld(t, func(i *task.Isolation) { i.RootFS = root }, tasks(p))
	w.start()
	w.untilVerdict("beat", judge.Healthy)
	w.ask(control.PathKill, `{"grace":0}`, 200)
	w.finished()
}
