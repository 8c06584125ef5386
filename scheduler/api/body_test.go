package api

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/needs"
)

// endlessReader repeats the same text, up to a large size, and counts the bytes.
type endlessReader struct {
	text string
	sent int
}

func (e *endlessReader) Read(b []byte) (n int, err error) {
	const maxSize = 400 << 20
	if e.sent > maxSize {
		return 0, io.EOF
	}
	for n < len(b) {
		n += copy(b[n:], e.text)
	}
	e.sent += n
	return n, nil
}

// A backup with an endless line is rejected before it fills the memory.
func TestRestoreRejectsEndlessLine(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, service.Config{})
	var backup strings.Builder
	if err := f.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	header, _, _ := strings.Cut(backup.String(), "\n")
	sender := &endlessReader{text: "x"}
	r, err := http.NewRequest(http.MethodPut, f.url+"/v1/cluster/backup", io.MultiReader(strings.NewReader(header+"\n"), sender))
	if err != nil {
		t.Fatal(err)
	}
	// An http.Transport may report the write error instead of the response.
	conn, err := net.Dial("tcp", r.URL.Host)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	go r.Write(conn) // ends with the connection
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusBadRequest || !strings.Contains(string(text), "line 2 is not a JSON object") {
		t.Errorf("got %d %s, %v, want 400", resp.StatusCode, text, err)
	}
}

// Only one backup is received at a time, because each needs memory.
func TestConcurrentRestores(t *testing.T) {
	f := newFixture(t, service.Config{})
	var backup strings.Builder
	if err := f.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	slow, sender := io.Pipe()
	first := make(chan int, 1)
	go func() {
		r, err := http.NewRequest(http.MethodPut, f.url+"/v1/cluster/backup", slow)
		if err != nil {
			t.Error(err)
		}
		r.Header.Set("Expect", "100-continue") // so the first byte is read only once the restore has begun
		resp, err := (&http.Transport{ExpectContinueTimeout: time.Hour, DisableKeepAlives: true}).RoundTrip(r)
		if err != nil {
			t.Error(err)
			first <- 0
			return
		}
		resp.Body.Close()
		first <- resp.StatusCode
	}()
	text := backup.String()
	if _, err := io.WriteString(sender, text[:1]); err != nil {
		t.Fatal(err)
	}
	if code := f.do(http.MethodPut, "/v1/cluster/backup", text, nil); code != http.StatusConflict {
		t.Errorf("concurrent restore: got status %d, want 409", code)
	}
	if _, err := io.WriteString(sender, text[1:]); err != nil {
		t.Fatal(err)
	}
	sender.Close()
	if code := <-first; code != http.StatusOK {
		t.Errorf("first restore: got status %d, want 200", code)
	}
}

// A client that does not complete its body gets a response in time, whether the route
// needs the body or not, and whether the client sends slowly or nothing at all.
func TestSlowBodyTimesOut(t *testing.T) {
	needs.Time(t)
	s, err := Listen(newService(t, service.Config{Store: openStore(t, store.Config{})}), Config{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	s.handler.stallTimeout = time.Second
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	t.Run("", func(t *testing.T) { sendSlowBodies(t, s.listener.Addr().String()) })
}

func sendSlowBodies(t *testing.T, address string) {
	for request, want := range map[string]int{
		"POST /v1/jobs":           http.StatusRequestTimeout,
		"PUT /v1/cluster/backup":  http.StatusRequestTimeout,
		"GET /v1/jobs":            http.StatusRequestTimeout,
		"POST /v1/nothing":        http.StatusNotFound,
		"DELETE /v1/openapi.json": http.StatusMethodNotAllowed,
	} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\n{", request)
			go func() { // ends with the connection
				for err := error(nil); err == nil; time.Sleep(100 * time.Millisecond) {
					_, err = io.WriteString(conn, " ")
				}
			}()
			if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
				t.Fatal(err)
			}
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if text, _ := io.ReadAll(resp.Body); resp.StatusCode != want {
				t.Errorf("got %d %s, want status %d", resp.StatusCode, text, want)
			}
		})
	}
}

// An incomplete body changes nothing.
func TestIncompleteBody(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	conn, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "POST "+webPath+"/kill HTTP/1.1\r\nHost: localhost\r\nContent-Length: 30\r\n\r\n{}"); err != nil {
		t.Fatal(err)
	}
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusBadRequest {
		t.Errorf("incomplete body: got status %d, want 400", resp.StatusCode)
	}
	f.store.View(func(s *fsm.State) {
		if inst := s.Instances[fsm.Slot{Job: "www/prod/web"}]; inst.Wanted != fsm.Runs {
			t.Errorf("the incomplete request was applied: %+v", inst)
		}
	})
}
