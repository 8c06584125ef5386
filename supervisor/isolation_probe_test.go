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
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// runInsideServer serves HTTP and the gRPC health protocol on addr, and HTTP on a Unix socket.
// It writes a heartbeat file once, logs each POST, and runs until it is signaled.
func runInsideServer(output, addr, socket, beat string) error {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Type") == "application/grpc" {
			w.Header().Set("Trailer", "Grpc-Status")
			_, _ = io.WriteString(w, "\x00\x00\x00\x00\x02\x08\x01") // SERVING
			w.Header().Set("Grpc-Status", "0")
			return
		}
		if r.Method == http.MethodPost {
			appendTo(output, r.URL.Path+"\n")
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
	go server.Serve(local) // the other server reports errors
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return server.Serve(l)
}

// Checks and lifecycle calls of an isolated task use the task's network and /tmp rather than
// the host's, where another program may use the same port.
func TestProbesRunInsideIsolation(t *testing.T) {
	needs.Time(t)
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
	port := task.Port(strconv.Itoa(ports.Port(t)))
	h, unixHTTP := task.DefaultHTTP(), task.DefaultHTTP()
	h.Port, unixHTTP.Socket = port, "/tmp/web.sock"
	checks := map[string]task.Check{
		"http": {HTTP: &h}, "unix": {HTTP: &unixHTTP},
		"tcp": {TCP: &task.TCPCheck{Port: port}}, "grpc": {GRPC: &task.GRPCCheck{Port: port}},
		"file":  {File: &task.FileCheck{Path: "/tmp/beat", MaxAge: longWait}},
		"other": {TCP: &task.TCPCheck{Port: others}},
	}
	for name, c := range map[string]struct{ pid, user string }{
		"a pid namespace": {pid: "private"}, "none": {pid: "host"}, "a user of its own": {pid: "private", user: "nobody"},
	} {
		t.Run(name, func(t *testing.T) {
			p := shellProcess("web", "")
			p.User = c.user
			p.Argv = []string{"/mnt/" + filepath.Base(self), "payload", "inside", "/tmp/told", "127.0.0.1:" + string(port), "/tmp/web.sock", "/tmp/beat"}
			for name, how := range checks {
				d := task.DefaultCheck()
				d.Name, d.HTTP, d.TCP, d.GRPC, d.File = name, how.HTTP, how.TCP, how.GRPC, how.File
				d.Interval, d.Timeout, d.InitialInterval, d.Action = 100e6, longWait, 0, task.NoAction
				p.Checks = append(p.Checks, d)
			}
			ownPort := h
			ownPort.Method, ownPort.Endpoint, ownPort.Expect = http.MethodPost, "/leave", ""
			p.PreStop = &task.PreStop{HTTP: &ownPort, Timeout: longWait}
			spec := taskOf(p)
			spec.FinalizationWait = 10 * longWait
			health := task.DefaultCheck() // the task's own check works, though no process has the task's own user
			health.Name, health.TCP, health.Interval, health.Timeout = "health", &task.TCPCheck{Port: port}, 100e6, longWait
			spec.Check = &health
			spec.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{
				Port: port, GracefulEndpoint: "/quit", GracefulShutdownWait: 200e6, ShutdownEndpoint: "/abort", ShutdownWait: 200e6,
			}}
			w := newIsolatedFixture(t, func(i *task.Isolation) {
				i.PID, i.Tmp, i.Network = task.Scope(c.pid), task.Private, task.NetworkNone
				i.Volumes = []task.Volume{{Source: filepath.Dir(self), Target: "/mnt", ReadOnly: true}}
			}, spec)
			w.start()
			w.waitForVerdict("health", judge.Healthy)
			for name := range checks {
				if name != "other" {
					w.waitForVerdict(name, judge.Healthy)
				}
			}
			w.waitForVerdict("other", judge.Unhealthy)
			w.request(control.PathKill, `{"grace":"5m"}`, http.StatusOK)
			w.waitFinished()
			if diff := cmp.Diff("/quit\n/abort\n/leave\n", w.readFile(".tmp/told")); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}

// A heartbeat file is resolved where the process writes it, and links cannot escape the task's
// root file system.
func TestFileCheckInRootFS(t *testing.T) {
	root := busyboxRoot(t, "ln -s /bin/beat $0/beat")
	p := shellProcess("web", "")
	p.Argv = []string{"/bin/sh", "-c", "busybox touch /bin/beat; exec busybox sleep 1000"}
	c := task.DefaultCheck()
	c.Name, c.File, c.Interval, c.InitialInterval, c.Action = "beat", &task.FileCheck{Path: "/beat", MaxAge: longWait}, 100e6, 0, task.NoAction
	p.Checks = []task.Check{c}
	w := newIsolatedFixture(t, func(i *task.Isolation) { i.RootFS = root }, taskOf(p))
	w.start()
	w.waitForVerdict("beat", judge.Healthy)
	w.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	w.waitFinished()
}
