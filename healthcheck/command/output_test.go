package command

import (
	"os"
	"testing"
	"time"
)

// finish does not wait for a process that keeps the pipe open.
func TestOutputOfWhoStays(t *testing.T) {
	ours, theirs, err := newPipe(os.Getuid(), os.Getgid())
	if err != nil {
		t.Fatal(err)
	}
	defer theirs.Close()
	out := newOutput(ours, 0)
	if _, err := theirs.WriteString("said"); err != nil {
		t.Fatal(err)
	}
	finished := make(chan string, 1)
	go func() { finished <- string(out.finish()) }()
	select {
	case said := <-finished:
		if said != "said" {
			t.Errorf("it said %q", said)
		}
	case <-time.After(10 * time.Second):
		t.Error("what it said is waited for as long as a process could say more")
	}
}
