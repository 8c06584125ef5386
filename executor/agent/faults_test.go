package agent

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

const head = "HTTP/1.1 200 OK\r\nContent-Type: application/x-protobuf\r\n"

func says(text string) func(net.Conn) {
	return func(c net.Conn) { io.WriteString(c, text) }
}

// What an agent may send instead of events, and the resulting error.
func TestAgentThatHurts(t *testing.T) {
	hour := time.Now().Add(time.Hour).UTC().Format("Mon, 02 Jan 2006 15:04:05 GMT")
	event := func(length, record string) func(net.Conn) { return says(head + "\r\n" + length + "\n" + record) }
	refuses := func(status, more string) func(net.Conn) { return says("HTTP/1.1 " + status + "\r\n" + more) }
	for name, c := range map[string]struct {
		does   func(net.Conn)
		want   string
		status int
		retry  time.Duration
	}{
		"closes at once":              {does: says(""), want: "read the agent's answer to SUBSCRIBE: unexpected EOF"},
		"speaks no HTTP":              {does: says("SSH-2.0-OpenSSH\r\n"), want: "malformed HTTP"},
		"never ends its headers":      {does: func(c net.Conn) { io.WriteString(c, head); io.Copy(c, zeros{'x'}) }, want: "read the agent's answer"},
		"400":                         {does: refuses("400 Bad Request", "Content-Length: 25\r\n\r\nFramework cannot be found"), status: 400, want: `answered 400 Bad Request to SUBSCRIBE: "Framework cannot be found"`},
		"401":                         {does: refuses("401 Unauthorized", "Content-Length: 0\r\n\r\n"), status: 401, want: "answered 401 Unauthorized to SUBSCRIBE"},
		"403, with endless reasons":   {does: func(c net.Conn) { io.WriteString(c, "HTTP/1.1 403 Forbidden\r\n\r\n"); io.Copy(c, zeros{'n'}) }, status: 403, want: "nnnn"},
		"404":                         {does: refuses("404 Not Found", "\r\n"), status: 404, want: "404"},
		"500":                         {does: refuses("500 Internal Server Error", "\r\n\x00\xff"), status: 500, want: `"\x00\xff"`},
		"503, in a while":             {does: refuses("503 Service Unavailable", "Retry-After: 7\r\n\r\nAgent has not finished recovery"), status: 503, retry: 7 * time.Second, want: "recovery"},
		"503, at a time":              {does: refuses("503 Service Unavailable", "Retry-After: "+hour+"\r\n\r\n"), status: 503, retry: time.Hour, want: "503"},
		"503, never":                  {does: refuses("503 Service Unavailable", "Retry-After: 99999999999999999999\r\n\r\n"), status: 503, want: "503"},
		"redirects":                   {does: refuses("307 Temporary Redirect", "Location: http://elsewhere/\r\n\r\n"), status: 307, want: `sends us to "http://elsewhere/", which is not followed`},
		"is a web page":               {does: says("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n<html>"), want: `sends events as "text/html"`},
		"closes between events":       {does: says(head + "\r\n"), want: "closed the stream of events: EOF"},
		"closes within a length":      {does: says(head + "\r\n12"), want: "in the middle of an event"},
		"closes within an event":      {does: event("12", "\x08"), want: "in the middle of an event"},
		"closes within a chunk":       {does: says(head + "Transfer-Encoding: chunked\r\n\r\n3\r\n12"), want: "in the middle of an event"},
		"claims a chunk of nothing":   {does: says(head + "Transfer-Encoding: chunked\r\n\r\nnonsense\r\n"), want: "read the agent's events"},
		"sends a negative length":     {does: event("-1", ""), want: "not the length of an event"},
		"sends the largest length":    {does: event("18446744073709551615", ""), want: "too large"},
		"sends a longer one":          {does: event(strings.Repeat("9", 100), ""), want: "not the length of an event"},
		"sends a huge event":          {does: event("16777217", ""), want: "an event of 16777217 bytes is too large"},
		"sends garbage":               {does: event("4", "\xff\xff\xff\xff"), want: "one of 4 bytes cannot be decoded"},
		"sends lengths that overflow": {does: event("10", "\x1a\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), want: "one of 10 bytes cannot be decoded: runtime error"},
		"sends half an event":         {does: event("2", "\x08\x02"), want: "LAUNCH has come without what it is about"},
	} {
		t.Run(name, func(t *testing.T) {
			conn := open(t, Config{Endpoint: script(t, c.does)})
			conn.Subscribe(&executor.Call_Subscribe{})
			e := ended(t, conn)
			if !strings.Contains(e.Err.Error(), c.want) || e.Status != c.status || e.RetryAfter > c.retry || e.RetryAfter < c.retry-patience {
				t.Errorf("%+v, want %q", e, c.want)
			}
			if len(e.Err.Error()) > 2000 {
				t.Errorf("the sentence has %d bytes", len(e.Err.Error()))
			}
		})
	}
}

// zeros is an endless stream of one byte.
type zeros struct{ what byte }

func (z zeros) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = z.what
	}
	return len(b), nil
}

// Events of unknown types, as from a newer agent, are ignored.
func TestUnknownEvents(t *testing.T) {
	for name, c := range map[string]struct {
		json bool
		text string
	}{
		"protobuf": {text: head + "\r\n2\n\x08\x63" + "0\n" + "2\n\x08\x07"},
		"JSON":     {json: true, text: "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n" + "16\n{\"type\":\"DREAM\"}" + "19\n{\"type\":\"SHUTDOWN\"}"},
	} {
		t.Run(name, func(t *testing.T) {
			conn := open(t, Config{JSON: c.json, Endpoint: script(t, says(c.text))})
			conn.Subscribe(&executor.Call_Subscribe{})
			event(t, conn, executor.Event_SHUTDOWN)
			ended(t, conn)
		})
	}
}

// An agent that accepts a connection and does not answer, and one that is gone.
func TestAgentThatIsSilent(t *testing.T) {
	over := make(chan struct{})
	silent := func(net.Conn) { <-over }
	conn := open(t, Config{Endpoint: script(t, silent, silent)})
	t.Cleanup(func() { close(over) })
	conn.transport.at.Patience = 50 * time.Millisecond
	conn.Subscribe(&executor.Call_Subscribe{})
	if e := ended(t, conn); !strings.Contains(e.Err.Error(), "timeout") || e.Status != 0 {
		t.Errorf("%+v", e)
	}
	conn.Send(message("hi"))
	if s := sent(t, conn); s.Err == nil || s.Status != 0 {
		t.Errorf("%+v", s)
	}
	gone := open(t, Config{Endpoint: "127.0.0.1:1"})
	gone.Subscribe(&executor.Call_Subscribe{})
	if e := ended(t, gone); !strings.Contains(e.Err.Error(), "connection refused") {
		t.Errorf("%+v", e)
	}
}

// A silent open stream is no error.
func TestIdleStreamLasts(t *testing.T) {
	say := make(chan string)
	conn := open(t, Config{Endpoint: script(t, func(c net.Conn) {
		for text := range say {
			io.WriteString(c, text)
		}
	})})
	conn.transport.at.Patience = 50 * time.Millisecond
	conn.Subscribe(&executor.Call_Subscribe{})
	say <- head + "\r\n"
	select {
	case n := <-conn.News():
		t.Errorf("%+v", n.Ended)
	case <-time.After(4 * conn.transport.at.Patience):
	}
	say <- "2\n\x08\x07"
	event(t, conn, executor.Event_SHUTDOWN)
	close(say)
	ended(t, conn)
}

// Close ends everything at once, whatever it is waiting for.
func TestCloseInTheMiddle(t *testing.T) {
	before := descriptors(t)
	for name, does := range map[string]func(net.Conn){
		"of a question": func(c net.Conn) { io.Copy(io.Discard, c) },
		"of a refusal":  func(c net.Conn) { fmt.Fprint(c, "HTTP/1.1 500 Oh\r\n\r\n"); io.Copy(io.Discard, c) },
		"of an event":   func(c net.Conn) { fmt.Fprint(c, head+"\r\n100\nx"); io.Copy(io.Discard, c) },
		"of telling":    func(c net.Conn) { fmt.Fprint(c, head+"\r\n2\n\x08\x072\n\x08\x07"); io.Copy(io.Discard, c) },
	} {
		t.Run(name, func(t *testing.T) {
			heard := make(chan struct{}, 2)
			hears := func(c net.Conn) { heard <- struct{}{}; does(c) }
			conn, err := Open(Config{Endpoint: script(t, hears, hears), FrameworkID: "f", ExecutorID: "e"})
			if err != nil {
				t.Fatal(err)
			}
			conn.Subscribe(&executor.Call_Subscribe{})
			conn.Send(message("hi"))
			<-heard
			<-heard
			begun := time.Now()
			conn.Close()
			if took := time.Since(begun); took > patience/3 {
				t.Errorf("Close took %v", took)
			}
		})
	}
	if after := descriptors(t); after > before {
		t.Errorf("%d descriptors are open, and %d were before", after, before)
	}
}
