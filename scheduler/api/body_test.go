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

	"github.com/dewarhq/dewar/test/needs"
)

// endless repeats the same text, up to a large size, and counts the bytes.
type endless struct {
	text string
	sent int
}

func (e *endless) Read(b []byte) (n int, err error) {
	const aLot = 400 << 20
	if e.sent > aLot {
		return 0, io.EOF
	}
	for n < len(b) {
		n += copy(b[n:], e.text)
	}
	e.sent += n
	return n, nil
}

// A backup with an endless line is refused before it fills the memory.
func TestEndlessLine(t *testing.T) {
	needs.Time(t)
	w := serve(t, Config{})
	var backup strings.Builder
	if err := w.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	header, _, _ := strings.Cut(backup.String(), "\n")
	sender := &endless{text: "x"}
	r, err := http.NewRequest("PUT", w.url+"/v1/cluster/backup", io.MultiReader(strings.NewReader(header+"\n"), sender))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusBadRequest || !strings.Contains(string(text), "a line of more than 64 MB") {
		t.Errorf("it is answered by %d %s, %v, after %d bytes", answer.StatusCode, text, err, sender.sent)
	}
}

// Only one backup is received at a time, because each needs memory.
func TestBackupsAtOnce(t *testing.T) {
	w := serve(t, Config{})
	var backup strings.Builder
	if err := w.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	slow, sender := io.Pipe()
	first := make(chan int, 1)
	go func() {
		r, err := http.NewRequest("PUT", w.url+"/v1/cluster/backup", slow)
		if err != nil {
			t.Error(err)
		}
		r.Header.Set("Expect", "100-continue") // so its first byte is taken only when it is being restored
		answer, err := (&http.Transport{ExpectContinueTimeout: time.Hour, DisableKeepAlives: true}).RoundTrip(r)
		if err != nil {
			t.Error(err)
			first <- 0
			return
		}
		answer.Body.Close()
		first <- answer.StatusCode
	}()
	text := backup.String()
	if _, err := io.WriteString(sender, text[:1]); err != nil {
		t.Fatal(err)
	}
	if code := w.ask("PUT", "/v1/cluster/backup", text, nil); code != http.StatusConflict {
		t.Errorf("a second backup is answered by %d while the first one comes", code)
	}
	if _, err := io.WriteString(sender, text[1:]); err != nil {
		t.Fatal(err)
	}
	sender.Close()
	if code := <-first; code != http.StatusOK {
		t.Errorf("the first one is answered by %d", code)
	}
}

// A client that does not complete its body gets an answer in time, whether the route
// needs the body or not, and whether the client sends slowly or nothing at all.
func TestEndlessBody(t *testing.T) {
	needs.Time(t)
	s, err := Listen(Config{Store: serve(t, Config{}).store, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	s.api.patience = time.Second
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	t.Run("", func(t *testing.T) { s.endless(t) })
}

func (s *Server) endless(t *testing.T) {
	for request, want := range map[string]int{
		"POST /v1/jobs":           http.StatusRequestTimeout,
		"PUT /v1/cluster/backup":  http.StatusRequestTimeout,
		"GET /v1/jobs":            http.StatusRequestTimeout,
		"POST /v1/nothing":        http.StatusNotFound,
		"DELETE /v1/openapi.json": http.StatusMethodNotAllowed,
	} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", s.listener.Addr().String())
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
			answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			if text, _ := io.ReadAll(answer.Body); answer.StatusCode != want {
				t.Errorf("it is answered by %d %s", answer.StatusCode, text)
			}
		})
	}
}
