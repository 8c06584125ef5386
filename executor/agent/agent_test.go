package agent

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/test/support/certs"
)

// The same conversation over every kind of address that an agent may have.
func TestConversation(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 150))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, start := range map[string]func(*agentServer) Config{
		"protobuf": func(a *agentServer) Config { a.Start(); return Config{Endpoint: a.address()} },
		"JSON":     func(a *agentServer) Config { a.Start(); return Config{Endpoint: a.address(), JSON: true} },
		"https": func(a *agentServer) Config {
			a.StartTLS()
			return Config{Endpoint: a.address(), Secure: true, TLS: TLS{SkipVerify: true}}
		},
		"https, with the defaults of Mesos": func(a *agentServer) Config {
			a.TLS = certs.MesosDefaults()
			a.StartTLS()
			return Config{Endpoint: a.address(), Secure: true, TLS: TLS{SkipVerify: true}}
		},
		"https, verified": func(a *agentServer) Config {
			a.StartTLS()
			ca := filepath.Join(dir, "ca.pem")
			if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw}), 0o600); err != nil {
				t.Fatal(err)
			}
			return Config{Endpoint: a.address(), Secure: true, TLS: TLS{CAPath: ca}}
		},
		"a socket": func(a *agentServer) Config {
			address := dir + "/agent.sock"
			a.Listener.Close()
			a.Listener = listenLongPath(t, address)
			a.Start()
			return Config{Socket: address, Secure: true, Actor: "slave(2)"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgent(t)
			config := start(a)
			config.Token = "secret"
			c := open(t, config)
			c.Subscribe(&executor.Call_Subscribe{})
			waitForEvent(t, c, executor.Event_SUBSCRIBED)
			for i := range 3 {
				c.Send(message(fmt.Sprint(i)))
			}
			for i := range 3 {
				s := waitForCallResult(t, c)
				if s.Err != nil {
					t.Errorf("call %d: Err = %+v, want nil", i, s.Err)
				}
				if s.Status != 202 {
					t.Errorf("call %d: Status = %v, want 202", i, s.Status)
				}
				if want := fmt.Sprint(i); string(s.Call.Message.Data) != want {
					t.Errorf("call %d: message = %q, want %q", i, s.Call.Message.Data, want)
				}
			}
			checkCalls(t, a.calls(), config.Socket != "")
			a.CloseClientConnections()
			waitForDisconnect(t, c)
		})
	}
}

func checkCalls(t *testing.T, calls []recordedCall, socket bool) {
	t.Helper()
	path := "/api/v1/executor"
	if socket {
		path = "/slave(2)/api/v1/executor"
	}
	if len(calls) != 4 {
		t.Fatalf("the agent received %d calls, want 4", len(calls))
	}
	for i, call := range calls {
		if call.RequestURI != path || call.Header.Get("Authorization") != "Bearer secret" || call.call.FrameworkID.Value != "f" || call.call.ExecutorID.Value != "e" {
			t.Errorf("got %s %v %v, want an authorized call with the framework and executor IDs", call.RequestURI, call.Header, call.call)
		}
		if i > 0 && string(call.call.Message.Data) != fmt.Sprint(i-1) {
			t.Errorf("call %d is %s", i, call.call.Message.Data)
		}
	}
	if !socket && (calls[1].RemoteAddr != calls[3].RemoteAddr || calls[0].RemoteAddr == calls[1].RemoteAddr) {
		t.Error("calls do not share a persistent connection separate from the subscription")
	}
}

// listenLongPath listens on a socket whose path is too long for a socket address.
func listenLongPath(t *testing.T, path string) net.Listener {
	t.Helper()
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	l, err := net.Listen("unix", fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestUntrustedCertificate(t *testing.T) {
	a := newAgent(t)
	a.StartTLS()
	a.Config.ErrorLog = nil
	for name, c := range map[string]TLS{
		"the system's authorities":  {},
		"a directory without any":   {CAPath: t.TempDir()},
		"authorities that are gone": {CAPath: "/nonexistent"},
	} {
		c := open(t, Config{Endpoint: a.address(), Secure: true, TLS: c})
		c.Subscribe(&executor.Call_Subscribe{})
		if err := waitForDisconnect(t, c).Err; !strings.Contains(err.Error(), "certificate") {
			t.Errorf("%s: got %v, want a certificate error", name, err)
		}
	}
}

// A new subscription ends the old one, of which nothing more is reported, not even events that had
// arrived and were not yet received.
func TestResubscribe(t *testing.T) {
	a := newAgent(t)
	a.Start()
	c := open(t, Config{Endpoint: a.address()})
	for range 50 {
		c.Subscribe(&executor.Call_Subscribe{})
	}
	waitForEvent(t, c, executor.Event_SUBSCRIBED)
	c.Send(message("hi"))
	if s := waitForCallResult(t, c); s.Err != nil {
		t.Error(s.Err)
	}
	a.CloseClientConnections()
	waitForDisconnect(t, c)
	c.Send(message("again"))
	if s := waitForCallResult(t, c); s.Err != nil {
		t.Errorf("a call on a connection that the agent had closed: %v", s.Err)
	}
}

// Calls that were queued before a failure was reported are not sent, because they would overtake the
// failed one.
func TestFailureCancelsQueuedCalls(t *testing.T) {
	accepted := make(chan struct{})
	answer := func(status int) func(net.Conn) {
		return func(conn net.Conn) {
			<-accepted
			fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status, http.StatusText(status))
		}
	}
	c := open(t, Config{Endpoint: scriptedServer(t, answer(503), answer(202), answer(400), answer(202))})
	for i := range 3 {
		c.Send(message(fmt.Sprint(i)))
	}
	close(accepted)
	if s := waitForCallResult(t, c); s.Status != 503 || s.Err == nil {
		t.Errorf("the first call: %+v", s)
	}
	for _, status := range []int{202, 400, 202} {
		c.Send(message(fmt.Sprint(status)))
	}
	for i := 1; i < 3; i++ {
		s := waitForCallResult(t, c)
		if s.Status != 0 {
			t.Errorf("queued call %d: Status = %v, want 0", i, s.Status)
		}
		if s.Err == nil {
			t.Errorf("queued call %d: got no error, want the call to be canceled", i)
		}
		if want := fmt.Sprint(i); string(s.Call.Message.Data) != want {
			t.Errorf("queued call %d: message = %q, want %q", i, s.Call.Message.Data, want)
		}
		if i == 1 {
			t.Log(s.Err)
		}
	}
	for _, status := range []int{202, 400, 202} {
		if s := waitForCallResult(t, c); s.Status != status || string(s.Call.Message.Data) != fmt.Sprint(status) {
			t.Errorf("later call: want status %d, got %+v", status, s)
		}
	}
}

func TestOpenRejectsInvalidConfig(t *testing.T) {
	for _, c := range []Config{{}, {FrameworkID: "f", ExecutorID: "e"}, {FrameworkID: "f", ExecutorID: "e", Endpoint: "nonsense"}} {
		if _, err := Open(c); err == nil {
			t.Errorf("Open(%+v) succeeded, want an error", c)
		} else {
			t.Log(err)
		}
	}
}

// The variables are those that a real agent has set (basic.jsonl).
func TestFromEnvironment(t *testing.T) {
	environment := map[string]string{
		"MESOS_AGENT_ENDPOINT": "127.0.0.1:5051", "MESOS_SLAVE_PID": "slave(1)@127.0.0.1:5051",
		"MESOS_FRAMEWORK_ID": "f", "MESOS_EXECUTOR_ID": "e",
		"LIBPROCESS_SSL_ENABLED": "true", "LIBPROCESS_SSL_VERIFY_SERVER_CERT": "1", "LIBPROCESS_SSL_CA_DIR": "/ca",
	}
	c := FromEnvironment(func(name string) string { return environment[name] })
	if c.Endpoint != "127.0.0.1:5051" {
		t.Errorf(`Endpoint = %q, want "127.0.0.1:5051"`, c.Endpoint)
	}
	if c.Actor != "slave(1)" {
		t.Errorf(`Actor = %q, want "slave(1)"`, c.Actor)
	}
	if !c.Secure {
		t.Error("Secure = false, want true")
	}
	if c.TLS.SkipVerify {
		t.Error("TLS.SkipVerify = true, want false")
	}
	if c.TLS.CAPath != "/ca" {
		t.Errorf(`TLS.CAPath = %q, want "/ca"`, c.TLS.CAPath)
	}
	if err := c.validate(); err != nil {
		t.Error(err)
	}
}
