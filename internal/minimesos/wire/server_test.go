package wire_test

import (
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/internal/minimesos/wire"
)

// counter accepts all calls, and notes their types.
type counter struct{ calls chan string }

func (c counter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call executor.Call
	if err := wire.Read(r, &call); err != nil {
		wire.Refuse(w, err)
		return
	}
	c.calls <- call.Type.String()
	wire.Accepted(w)
}

// came returns the calls since the last time.
func (c counter) came() (all []string) {
	for len(c.calls) > 0 {
		all = append(all, <-c.calls)
	}
	return all
}

func TestServerFaults(t *testing.T) {
	s, err := wire.Listen(0, filepath.Join(t.TempDir(), "sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	call := func(kind string) (int, error) {
		answer, err := client.Post("http://"+s.Address()+"/api/v1/executor", "application/json", strings.NewReader(`{"type":"`+kind+`"}`))
		if err != nil {
			return 0, err
		}
		defer answer.Body.Close()
		_, err = io.Copy(io.Discard, answer.Body)
		return answer.StatusCode, err
	}
	refused := func(when string) {
		t.Helper()
		if _, err := call("UPDATE"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%s: %v", when, err)
		}
	}
	refused("before a server runs")
	c := counter{make(chan string, 10)}
	if err := s.Serve(c); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name   string
		rule   faults.Rule
		status int // 0 means no answer
		came   int
	}{
		{"nothing", faults.Rule{Message: "MESSAGE", Do: faults.Drop}, 202, 1},
		{"drop", faults.Rule{Message: "UPDATE", Do: faults.Drop}, 0, 0},
		{"unsaid", faults.Rule{Do: faults.NoAnswer}, 0, 1},
		{"twice", faults.Rule{Do: faults.Twice}, 202, 2},
		{"answer", faults.Rule{Do: faults.Answer, Status: 503}, 503, 0},
		{"delay", faults.Rule{Do: faults.Delay, For: 1}, 202, 1},
	} {
		heal := s.Calls.Add(step.rule)
		status, err := call("UPDATE")
		heal()
		if came := c.came(); status != step.status || (err != nil) != (status == 0) || len(came) != step.came {
			t.Errorf("%s: %d, %v, and %q came", step.name, status, err, came)
		}
	}
	s.Stop()
	refused("after it has stopped")
	if err := s.Serve(c); err != nil {
		t.Fatal(err)
	}
	if status, err := call("UPDATE"); status != 202 {
		t.Errorf("served again: %d, %v", status, err)
	}
}
