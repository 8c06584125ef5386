package supervisor

import (
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// A client that waits for the loop when the supervisor ends gets an error, and can ask
// the next supervisor.
func TestControlServerClosesWithAWord(t *testing.T) {
	dir := task.Dir(t.TempDir())
	d := controlServer{dir: dir}
	if err := d.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	said := make(chan error, 1)
	go func() {
		said <- control.Do(t.Context(), dir, control.PathRestart, control.Process{Process: "web"}, nil)
	}()
	<-d.asks // take the request, as a loop that will not answer
	if err := d.close(); err != nil {
		t.Error(err)
	}
	var refused *control.Refused
	if err := <-said; !errors.As(err, &refused) || refused.Code != http.StatusServiceUnavailable {
		t.Errorf("who waited was told %v, want a 503", err)
	}
}

// If the loop has answered, the client gets that answer, even if the supervisor ends
// then.
func TestControlServerTellsTheLastAnswer(t *testing.T) {
	for range 20 {
		dir := task.Dir(t.TempDir())
		d := controlServer{dir: dir}
		if err := d.open(t.Context()); err != nil {
			t.Fatal(err)
		}
		said := make(chan error, 1)
		go func() {
			said <- control.Do(t.Context(), dir, control.PathRestart, control.Process{Process: "web"}, nil)
		}()
		a := <-d.asks
		a.answer <- answer{}
		if err := errors.Join(d.close(), <-said); err != nil {
			t.Fatal(err)
		}
	}
}

// A client that connects and sends nothing does not delay the end of the supervisor.
func TestControlServerDoesNotWaitForTheSilent(t *testing.T) {
	dir := task.Dir(t.TempDir())
	d := controlServer{dir: dir}
	if err := d.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	address, release, err := control.Address(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	silent, err := net.Dial("unix", address)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if err := d.close(); err != nil {
		t.Error(err)
	}
}
