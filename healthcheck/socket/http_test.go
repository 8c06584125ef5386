package socket_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestHTTPResponses(t *testing.T) {
	anyBody := func(h *task.HTTPCheck) { h.Expect = "" }
	const ok = "HTTP/1.1 200 OK\r\n"
	for _, c := range []struct {
		name, result string
		edit         func(*task.HTTPCheck)
		outcome      judge.Outcome
		reason       string
	}{
		{"content length", ok + "Content-Length: 2\r\n\r\nok", nil, judge.OK, ""},
		{"body until close", ok + "\r\nok", nil, judge.OK, ""},
		{"HTTP/1.0", "HTTP/1.0 200 OK\r\n\r\nOK", nil, judge.OK, ""},
		{"no reason phrase", "HTTP/1.1 200\r\n\r\nok", nil, judge.OK, ""},
		{"bare line feeds", "HTTP/1.1 200 OK\nContent-Length: 2\n\nok", nil, judge.OK, ""},
		{"space and case", ok + "\r\n  oK \n", nil, judge.OK, ""},
		{"chunks", ok + "Transfer-Encoding: chunked\r\n\r\n1;x=y\r\no\r\n1\r\nk\r\n0\r\nA: b\r\n\r\n", nil, judge.OK, ""},
		{"early hints", "HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n" + ok + "\r\nok", nil, judge.OK, ""},
		{"chunks in HTTP/1.0", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", nil, judge.OK, ""},
		{"chunked twice", ok + strings.Repeat("Transfer-Encoding: chunked\r\n", 2) + "\r\n2\r\nok\r\n0\r\n\r\n", nil, judge.OK, ""},
		{"no line after the last chunk", ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n", nil, judge.OK, ""},
		{"not chunked", ok + "Transfer-Encoding: identity\r\n\r\nok", nil, judge.OK, ""},
		{"odd headers", ok + " first: x\r\nHTTP/1.1 200 OK\r\nA(b): \x01\r\nContent-Length: 2\r\n\r\nok", nil, judge.OK, ""},
		{"wrong body", ok + "\r\nnot today", nil, judge.Fail, "not today"},
		{"half a body", ok + "Content-Length: 4\r\n\r\nok", nil, judge.Fail, ""},
		{"half a chunk", ok + "Transfer-Encoding: chunked\r\n\r\n8\r\nok", nil, judge.Fail, ""},
		{"a bad chunk", ok + "Transfer-Encoding: chunked\r\n\r\nzz\r\nok\r\n0\r\n\r\n", nil, judge.Fail, ""},
		{"500 with body ok", "HTTP/1.1 500 Oops\r\n\r\nok", nil, judge.Fail, "500"},
		{"500, any body", "HTTP/1.1 500 Oops\r\n\r\n", anyBody, judge.Fail, "500"},
		{"399 is below 400", "HTTP/1.1 399 Hm\r\n\r\nok", nil, judge.OK, ""},
		{"400 fails", "HTTP/1.1 400 Hm\r\n\r\nok", nil, judge.Fail, "400"},
		{"expected code", "HTTP/1.1 503 Busy\r\n\r\nok", func(h *task.HTTPCheck) { h.Code = 503 }, judge.OK, ""},
		{"unexpected code", ok + "\r\nok", func(h *task.HTTPCheck) { h.Code = 204 }, judge.Fail, "204"},
		{"204 has no body", "HTTP/1.1 204 No Content\r\n\r\n", anyBody, judge.OK, ""},
		{"HEAD has no body", ok + "Content-Length: 5\r\n\r\n", func(h *task.HTTPCheck) { h.Expect, h.Method = "", http.MethodHead }, judge.OK, ""},
		{"half a body, any", ok + "Content-Length: 4\r\n\r\nok", anyBody, judge.Fail, "before the response was complete"},
		{"half a large body, any", ok + "Content-Length: 50000\r\n\r\n" + strings.Repeat("x", 49999), anyBody, judge.Fail, "before the response was complete"},
		{"half a chunk, any", ok + "Transfer-Encoding: chunked\r\n\r\n8\r\nok", anyBody, judge.Fail, "before the response was complete"},
		{"chunks without end, any", ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n", anyBody, judge.Fail, "before the response was complete"},
		{"to the end, any", "HTTP/1.0 200 OK\r\n\r\n" + strings.Repeat("x", 50000), anyBody, judge.OK, ""},
		{"half a body of 500", "HTTP/1.1 500 Oops\r\nContent-Length: 4\r\n\r\nok", anyBody, judge.Fail, "500"},
		{"empty response", "", nil, judge.Fail, ""},
		{"not HTTP", "SSH-2.0-OpenSSH_9.2\r\n", nil, judge.Fail, ""},
		{"a bad code", "HTTP/1.1 2x0 OK\r\n\r\nok", nil, judge.Fail, ""},
		{"a negative length", ok + "Content-Length: -1\r\n\r\nok", nil, judge.Fail, ""},
		{"a header without end", ok + "X: " + strings.Repeat("x", 1<<20), nil, judge.Fail, ""},
		{"headers without end", ok + strings.Repeat("X: y\r\n", 1<<17), nil, judge.Fail, ""},
		{"hints without end", strings.Repeat("HTTP/1.1 103 Early Hints\r\n\r\n", 1<<16), nil, judge.Fail, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := httpCheck(serveRaw(t, c.result))
			if c.edit != nil {
				c.edit(check.HTTP)
			}
			expect(t, probeOnce(t, check, 5*time.Second), c.outcome, "", c.reason)
		})
	}
}

// A server that closes the connection before it has read the whole request resets it. That ends
// a body of unknown length, but truncates one whose length is known.
func TestConnectionReset(t *testing.T) {
	for _, c := range []struct {
		result, want string
		outcome      judge.Outcome
	}{
		{"HTTP/1.0 200 OK\r\n\r\nok", "", judge.OK},
		{"HTTP/1.0 200 OK\r\n\r\nok", "ok", judge.OK},
		{"HTTP/1.0 200 OK\r\n\r\nno", "ok", judge.Fail},
		{"HTTP/1.0 200 OK\r\nContent-Length: 4\r\n\r\nok", "", judge.Fail},
		{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n", "", judge.Fail},
	} {
		check := httpCheck(serve(t, func(conn net.Conn) {
			_, _ = io.WriteString(conn, c.result) // the client may have gone
			_ = conn.(*net.TCPConn).SetLinger(0)  // closing then resets the connection
		}))
		check.HTTP.Expect = c.want
		expect(t, probeOnce(t, check, 5*time.Second), c.outcome, healthcheck.Body, "")
	}
}

// TestRequest checks the request with a server of another implementation.
func TestRequest(t *testing.T) {
	requests := make(chan *http.Request, 1)
	l := listen(t, "tcp4", "127.0.0.1:0")
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r
		_, _ = io.WriteString(w, "ok")
	})}
	t.Cleanup(func() { server.Close() })
	go server.Serve(l)
	check := httpCheck(l.Addr().String())
	check.HTTP.Method, check.HTTP.Endpoint = http.MethodPost, "/well?deep=1"
	check.HTTP.Headers = map[string]string{"Host": "example.org", "X-Token": "s e", "User-Agent": "ua"}
	expect(t, probeOnce(t, check, 5*time.Second), judge.OK, "", "")
	r := <-requests
	got := fmt.Sprint(r.Method, r.URL, r.Host, r.Header.Get("X-Token"), r.UserAgent(), r.ContentLength, r.Close)
	if want := fmt.Sprint(http.MethodPost, "/well?deep=1", "example.org", "s e", "ua", 0, true); got != want {
		t.Errorf("the server saw %s, want %s", got, want)
	}
}

// An incomplete response is a failure, even if any body is accepted. A response without a body
// is complete although the connection stays open.
func TestIncompleteBody(t *testing.T) {
	needs.Time(t)
	hangs := func(result string) *task.Check {
		check := httpCheck(serve(t, func(c net.Conn) {
			_, _ = io.WriteString(c, result) // the client may have gone
			<-t.Context().Done()
		}))
		check.HTTP.Expect = ""
		return check
	}
	for _, result := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n<html>",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\n<html>\r\n",
		"HTTP/1.1 200 OK\r\n\r\n<html>",
		"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat("x", 99999),
	} {
		expectTimeout(t, hangs(result), healthcheck.Body)
	}
	for _, result := range []string{
		"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>", "HTTP/1.1 204 No Content\r\n\r\n",
		"HTTP/1.1 304 Not Modified\r\nContent-Length: 1000\r\n\r\n", "HTTP/1.1 101 Switching Protocols\r\n\r\n",
	} {
		expect(t, probeOnce(t, hangs(result), time.Minute), judge.OK, "", "")
	}
	head := hangs("HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n")
	head.HTTP.Method = http.MethodHead
	expect(t, probeOnce(t, head, time.Minute), judge.OK, "", "")
}

// drip sends a text in single bytes, each well before the timeout of a single operation, until the
// client closes the connection.
func drip(c net.Conn, text string) {
	for i := 0; ; i++ {
		if _, err := c.Write([]byte{text[i%len(text)]}); err != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// There is one deadline for the whole attempt, however often a byte arrives.
func TestSlowLoris(t *testing.T) {
	needs.Time(t)
	headers := serve(t, func(c net.Conn) { drip(c, "HTTP/1.1 200 OK\r\n"+strings.Repeat("X: y\r\n", 500)) })
	expectTimeout(t, httpCheck(headers), healthcheck.Headers)
	body := serve(t, func(c net.Conn) {
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		drip(c, "o")
	})
	expectTimeout(t, httpCheck(body), healthcheck.Body)
	silent := serve(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	expectTimeout(t, httpCheck(silent), healthcheck.Headers)
}

// An endless response is read up to a limit, long before the deadline.
func TestEndlessBody(t *testing.T) {
	var sent atomic.Int64
	address := serve(t, func(c net.Conn) {
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		block := []byte(strings.Repeat("ok", 8<<10))
		for {
			n, err := c.Write(block)
			sent.Add(int64(n))
			if err != nil {
				return
			}
		}
	})
	start := time.Now()
	expect(t, probeOnce(t, httpCheck(address), 30*time.Second), judge.Fail, healthcheck.Body, "")
	anyBody := httpCheck(address)
	anyBody.HTTP.Expect = ""
	expect(t, probeOnce(t, anyBody, 30*time.Second), judge.OK, "", "")
	if elapsed := time.Since(start); elapsed > 15*time.Second {
		t.Errorf("two endless bodies took %v", elapsed)
	}
	if n := sent.Load(); n > 64<<20 { // the size of the kernel's buffers, not an endless amount
		t.Errorf("the prober read %d bytes", n)
	}
}
