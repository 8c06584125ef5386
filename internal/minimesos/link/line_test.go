package link_test

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/internal/minimesos/link"
)

// take waits for messages, and returns them.
func take(t *testing.T, end *link.Conn) []link.Message {
	t.Helper()
	<-end.Ready()
	messages, ok := end.Take()
	if !ok {
		t.Fatal("the line is cut")
	}
	return messages
}

func TestFaultsKeepTheOrderOfMessages(t *testing.T) {
	var rules faults.Rules
	master, agent := link.Pipe()
	agent.Inject(&rules)
	rules.Add(faults.Rule{Message: "Ping", Next: 1, Do: faults.Drop})
	rules.Add(faults.Rule{Message: "Shutdown", Next: 1, Do: faults.Twice})
	heal := rules.Add(faults.Rule{Message: "Drain", Do: faults.Hold})
	for _, m := range []link.Message{link.Ping{}, link.Shutdown{}, link.Drain{}, link.Ping{}} {
		master.Send(m)
	}
	if got := take(t, agent); !slices.Equal(got, []link.Message{link.Shutdown{}, link.Shutdown{}}) {
		t.Errorf("%v came first", got)
	}
	heal()
	if got := take(t, agent); !slices.Equal(got, []link.Message{link.Drain{}, link.Ping{}}) {
		t.Errorf("%v came when it was healed", got)
	}
	master.Send(link.Ping{})
	master.Close()
	<-agent.Done()
	if got := take(t, agent); len(got) != 1 {
		t.Errorf("%v came of a line that was cut later", got)
	}
	if _, ok := agent.Take(); ok {
		t.Error("the line is not cut")
	}
}
