package client_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/scheduler/api"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// node is a store with its API. The test fails if closing either of them fails.
type node struct {
	*store.Store
	svc  *service.Service
	stop func() // stops the API server
}

func startNode(t *testing.T, storeConfig store.Config, c api.Config, tokens string) node {
	t.Helper()
	storeConfig.Dir, storeConfig.Log = t.TempDir(), logging.NewFunc(t.Logf)
	s, err := store.Open(storeConfig)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	svc, err := service.New(service.Config{Store: s, Tokens: tokens, Log: logging.NewFunc(t.Logf)})
	if err != nil {
		t.Fatal(err)
	}
	c.Log = logging.NewFunc(t.Logf)
	return node{s, svc, startServer(t, svc, c)}
}

// startServer runs the API until stop is called, or until the end of the test.
func startServer(t *testing.T, svc *service.Service, c api.Config) (stop func()) {
	t.Helper()
	server, err := api.Listen(svc, c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx); close(done) }()
	stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return stop
}

const jobFile = `{"jobs": [{"cluster": "here", "role": "www", "environment": "prod", "name": "web", "service": true,
	"task": {"resources": {"cpu": 1, "ram": "64MB", "disk": "64MB"}, "processes": [{"name": "web", "cmdline": "x"}]}}]}`

const webPath = "/v1/jobs/www/prod/web"

// newCertificate returns the files of a self-signed certificate for 127.0.0.1 and of its key.
func newCertificate(t *testing.T) (cert, key string) {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pair := s.TLS.Certificates[0]
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name, kind string, bytes []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("cert.pem", "CERTIFICATE", pair.Certificate[0]), write("key.pem", "PRIVATE KEY", der)
}

// With TLS and a token, a client may do what its role allows.
func TestTLSAndTokens(t *testing.T) {
	needs.Time(t)
	cert, key := newCertificate(t)
	tokens := filepath.Join(t.TempDir(), "tokens")
	tokenLines := fmt.Sprintf("alice deploy sha256:%x # until May\n\nbob read sha256:%x\n", sha256.Sum256([]byte("a-token")), sha256.Sum256([]byte("b-token")))
	if err := os.WriteFile(tokens, []byte(tokenLines), 0o600); err != nil {
		t.Fatal(err)
	}
	address := ports.Address(t)
	n := startNode(t, store.Config{}, api.Config{Listen: address, TLS: &mtls.Loader{Files: mtls.Files{Cert: cert, Key: key}}}, tokens)
	<-n.Leading()
	c := client.Client{URLs: []string{"https://" + address}, CAFile: cert, RetryTimeout: time.Millisecond, ResponseTimeout: time.Minute}
	do := func(token, method, path string, body any) error {
		c.Token = token
		return c.Do(t.Context(), method, path, body, nil)
	}
	if err := do("a-token", http.MethodPost, "/v1/jobs", []byte(jobFile)); err != nil {
		t.Error(err)
	}
	if err := do("b-token", http.MethodGet, webPath, nil); err != nil {
		t.Error(err)
	}
	for _, test := range []struct {
		token, method, path string
		code                int
	}{
		{"b-token", http.MethodPost, webPath + "/kill", 403}, {"a-token", http.MethodGet, "/v1/cluster/backup", 403}, {"c-token", http.MethodGet, webPath, 401}, {"", http.MethodGet, "/metrics", 401},
	} {
		statusErr, ok := errors.AsType[*client.StatusError](do(test.token, test.method, test.path, v1.Kill{}))
		if !ok || statusErr.Code != test.code {
			t.Errorf("%+v: got %v, want status %d", test, statusErr, test.code)
		}
	}
	c.Token = "b-token" // the error response arrives although most of the body is not read
	large := bytes.Repeat([]byte("x"), 20<<20)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	err := c.Put(ctx, "/v1/cluster/backup", bytes.NewReader(large), int64(len(large)), nil)
	if statusErr, ok := errors.AsType[*client.StatusError](err); !ok || statusErr.Code != 403 {
		t.Errorf("restore with the read role: got %v, want 403", err)
	}
	if err := do("", http.MethodGet, "/health", nil); err != nil {
		t.Errorf("/health without a token: %v", err)
	}
	if err := os.WriteFile(tokens, []byte(tokenLines[strings.Index(tokenLines, "bob"):]), 0o600); err != nil {
		t.Fatal(err)
	}
	if statusErr, ok := errors.AsType[*client.StatusError](do("a-token", http.MethodGet, webPath, nil)); !ok || statusErr.Code != 401 {
		t.Errorf("revoked token: got %v, want 401", statusErr)
	}
	c.CAFile = ""
	if err := do("b-token", http.MethodGet, webPath, nil); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("untrusted certificate: got %v, want a certificate error", err)
	}
}

// Any node redirects to the leader. If the leader fails, the client waits for the next
// one.
func TestThreeNodes(t *testing.T) {
	needs.Time(t)
	var nodes []node
	var urls []string
	first := ""
	for i := range 3 {
		storeConfig := store.Config{Name: fmt.Sprintf("n%d", i+1), Bind: ports.Address(t)}
		if i == 0 {
			first = storeConfig.Bind
		} else {
			storeConfig.Join = []string{first}
		}
		address := ports.Address(t)
		storeConfig.URL = "http://" + address
		urls = append(urls, storeConfig.URL)
		nodes = append(nodes, startNode(t, storeConfig, api.Config{Listen: address}, ""))
	}
	c := client.Client{URLs: []string{urls[2], urls[1]}, RetryTimeout: 30 * time.Second, Note: t.Logf}
	var cluster v1.Cluster
	for voters := 0; voters < 3; time.Sleep(20 * time.Millisecond) {
		if err := c.Do(t.Context(), http.MethodGet, "/v1/cluster", nil, &cluster); err != nil {
			t.Fatal(err)
		}
		voters = 0
		for _, p := range cluster.Peers {
			if p.Voter {
				voters++
			}
		}
	}
	if cluster.URL != urls[0] {
		t.Fatalf("got cluster %+v, want leader %s", cluster, urls[0])
	}
	var done v1.Done
	if err := c.Do(t.Context(), http.MethodPost, "/v1/jobs", []byte(jobFile), &done); err != nil || done.Job != "www/prod/web" {
		t.Fatalf("create through a follower: %+v, %v", done, err)
	}
	other := client.Client{URLs: c.URLs}
	if err := other.Do(t.Context(), http.MethodGet, webPath, nil, nil); err != nil {
		t.Errorf("read the created job: %v", err)
	}
	for i := range 20 { // a client sees its own changes, whichever node it contacts
		var job v1.JobStatus
		if err := c.Do(t.Context(), http.MethodPost, webPath+"/scale", v1.Scale{Instances: i + 2}, &done); err != nil {
			t.Fatal(err)
		}
		if err := c.Do(t.Context(), http.MethodGet, webPath, nil, &job); err != nil || job.Instances != i+2 {
			t.Fatalf("after scaling to %d: got %d instances, %v", i+2, job.Instances, err)
		}
	}
	nodes[0].stop()
	if err := nodes[0].Close(); err != nil {
		t.Fatal(err)
	}
	if err := c.Do(t.Context(), http.MethodPost, webPath+"/scale", v1.Scale{Instances: 2}, &done); err != nil {
		t.Errorf("after losing the leader: %v", err)
	}
	wait.Until(t, "the new leader to be known", func() bool { // a follower may still name the old one
		if err := c.Do(t.Context(), http.MethodGet, "/v1/cluster", nil, &cluster); err != nil {
			t.Fatal(err)
		}
		return slices.Contains(urls[1:], cluster.URL)
	})
	last := client.Client{URLs: []string{cluster.URL}, RetryTimeout: time.Millisecond}
	if err := nodes[3-slices.Index(urls, cluster.URL)].Close(); err != nil {
		t.Fatal(err)
	}
	err := last.Do(t.Context(), http.MethodPost, webPath+"/scale", v1.Scale{Instances: 3}, nil)
	if statusErr, ok := errors.AsType[*client.StatusError](err); !ok || statusErr.Code != 503 {
		t.Errorf("change without a quorum: got %v, want 503", err)
	}
}

var errStop = errors.New("stop following")

// Follow misses no events when the connection breaks.
func TestFollow(t *testing.T) {
	address := ports.Address(t)
	n := startNode(t, store.Config{}, api.Config{Listen: address}, "")
	<-n.Leading()
	c := client.Client{URLs: []string{"http://" + address}}
	if err := c.Do(t.Context(), http.MethodPost, "/v1/jobs", []byte(jobFile), nil); err != nil {
		t.Fatal(err)
	}
	var seen []string
	err := c.Follow(t.Context(), "0", "www/*/*", func(e v1.Event) error {
		seen = append(seen, e.Kind+e.Cursor)
		switch len(seen) {
		case 1:
			n.stop()
			startServer(t, n.svc, api.Config{Listen: address})
			return c.Do(t.Context(), http.MethodPost, webPath+"/scale", v1.Scale{Instances: 2}, nil)
		case 2:
			return c.Do(t.Context(), http.MethodPost, webPath+"/kill", v1.Kill{}, nil)
		}
		return errStop
	})
	if got := strings.Join(seen, " "); !errors.Is(err, errStop) || got != "created2 scaled3 killed4" { // the first event upgrades the new log
		t.Errorf("got events %q and error %v", got, err)
	}
}

// If a node is frozen, the client uses another one.
func TestUnresponsiveNode(t *testing.T) {
	address := ports.Address(t)
	n := startNode(t, store.Config{}, api.Config{Listen: address}, "")
	<-n.Leading()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close() // the kernel still accepts connections
	c := client.Client{URLs: []string{"http://" + frozen.Addr().String(), "http://" + address}, ResponseTimeout: 200 * time.Millisecond, Note: t.Logf}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := c.Do(ctx, http.MethodPost, "/v1/jobs", []byte(jobFile), nil); err != nil {
		t.Errorf("create: %v", err)
	}
	if err := c.Follow(ctx, "0", "", func(v1.Event) error { return errStop }); !errors.Is(err, errStop) {
		t.Errorf("events: %v", err)
	}
}

// A node that rejects a body does not read all of it. The client still gets the error response.
func TestPutRejected(t *testing.T) {
	needs.Time(t)
	address := ports.Address(t)
	n := startNode(t, store.Config{}, api.Config{Listen: address}, "")
	<-n.Leading()
	c := client.Client{URLs: []string{"http://" + address}}
	body := strings.Repeat("this is no backup\n", 2<<20) // more than the kernel buffers
	for range 20 {                                       // the failure depends on a race
		err := c.Put(t.Context(), "/v1/cluster/backup", strings.NewReader(body), int64(len(body)), nil)
		if statusErr, ok := errors.AsType[*client.StatusError](err); !ok || statusErr.Code != http.StatusBadRequest {
			t.Fatalf("got %v, want a 400 response", err)
		}
	}
}

// An upload has no timeout, so a stalled TLS handshake is reported as such.
func TestPutWithoutHandshake(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close() // the kernel still accepts connections
	c := client.Client{URLs: []string{"https://" + frozen.Addr().String()}}
	err = c.Put(t.Context(), "/v1/cluster/backup", strings.NewReader("x"), 1, nil)
	if err == nil || !strings.Contains(err.Error(), "TLS handshake timeout") {
		t.Error(err)
	}
}

// The leader receives the whole body, even if another node is contacted first.
func TestPut(t *testing.T) {
	body := strings.Repeat("x", 1<<20)
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got, err := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"job": "%v %v %s"}`, string(got) == body, err, r.Header.Get("Authorization"))
	}))
	defer leader.Close()
	for _, eager := range []bool{false, true} { // an eager node reads some of the body before it responds
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if eager {
				_, _ = r.Body.Read(make([]byte, 10))
			}
			http.Redirect(w, r, leader.URL+r.URL.Path, http.StatusTemporaryRedirect)
		}))
		defer other.Close()
		c := client.Client{URLs: []string{other.URL}, Token: "a-token"}
		var done v1.Done
		err := c.Put(t.Context(), "/v1/cluster/backup", strings.NewReader(body), int64(len(body)), &done)
		if err != nil || done.Job != "true <nil> Bearer a-token" {
			t.Errorf("eager %v: %+v, %v", eager, done, err)
		}
	}
}

// serveResponses returns the URL of a node that sends the next of these responses on each
// connection, and then closes the connection.
func serveResponses(t *testing.T, responses ...string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		for _, text := range responses {
			conn, err := l.Accept()
			if err != nil {
				done <- err
				return
			}
			_, err = conn.Read(make([]byte, 10_000))
			_, writeErr := fmt.Fprintf(conn, "HTTP/1.0 200 OK\r\n%s", text)
			conn.Close()
			if err := errors.Join(err, writeErr); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	t.Cleanup(func() {
		if err := errors.Join(l.Close(), <-done); err != nil {
			t.Errorf("fake node: %v", err)
		}
	})
	return "http://" + l.Addr().String()
}

// The node that has accepted a change is preferred until it reports that it has lost contact
// with the leader.
func TestPreferredNodeLosesLeader(t *testing.T) {
	const length = "Content-Length: 12\r\n\r\n"
	other := serveResponses(t, "", length+`{"job": "b"}`, length+`{"job": "b"}`)
	changed := serveResponses(t, length+`{"job": "a"}`, length+`{"job": "a"}`, "Dewar-Age: 60\r\n"+length+`{"job": "a"}`)
	c := client.Client{URLs: []string{other, changed}}
	for i, want := range []string{"a", "a", "b", "b"} {
		method := http.MethodGet
		if i == 0 {
			method = http.MethodPost
		}
		var done v1.Done
		if err := c.Do(t.Context(), method, "/v1/jobs", nil, &done); err != nil || done.Job != want {
			t.Errorf("request %d: got %+v, %v; want job %s", i, done, err, want)
		}
	}
}

func TestTruncatedResponse(t *testing.T) {
	t.Run("response", func(t *testing.T) {
		c := client.Client{URLs: []string{serveResponses(t, "Content-Length: 20\r\n\r\n{\"job\"", "Content-Length: 12\r\n\r\n{\"job\": \"x\"}")}}
		var done v1.Done
		if err := c.Do(t.Context(), http.MethodPost, "/v1/jobs", []byte(jobFile), &done); err != nil || done.Job != "x" {
			t.Errorf("got %+v, %v; want job x", done, err)
		}
	})
	t.Run("backup", func(t *testing.T) {
		c := client.Client{URLs: []string{serveResponses(t, "\r\n{\"header\":{}}\n{\"job\":", "\r\n{\"header\":{}}\n{\"end\":{}}\n")}}
		if err := c.Backup(t.Context(), io.Discard); err == nil {
			t.Error("Backup accepted a truncated backup")
		}
		if err := c.Backup(t.Context(), io.Discard); err != nil {
			t.Error(err)
		}
	})
	t.Run("stream", func(t *testing.T) {
		// Each response has the next event, and then stalls. The client repeats a request if the
		// response is late.
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next := 1
			if r.URL.Query().Get("after") == "1" {
				next = 2
			}
			fmt.Fprintf(w, "id: %d\ndata: {\"cursor\": \"%[1]d\"}\n\n", next)
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}))
		defer server.Close()
		c := client.Client{URLs: []string{server.URL}, ResponseTimeout: 50 * time.Millisecond, RetryTimeout: time.Minute}
		err := c.Follow(t.Context(), "", "", func(e v1.Event) error {
			if e.Cursor == "2" {
				return errStop
			}
			return nil
		})
		if !errors.Is(err, errStop) {
			t.Error(err)
		}
	})
}
