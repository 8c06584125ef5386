package minimesos_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/wait"
)

// playUntilAccept subscribes a framework, and returns a function that creates the volume v1 and
// waits until it is offered.
func playUntilAccept(t *testing.T) (p *player, createVolume func()) {
	lines := readTrace(t, "volume-faults-principal")
	p = &player{t: t, name: "volume-faults-principal"}
	p.start(nil)
	accept := slices.IndexFunc(lines, func(l *line) bool { return l.kind() == "ACCEPT" })
	for _, l := range lines[:accept] {
		p.step(l)
	}
	return p, func() {
		p.step(lines[accept])
		p.step(lines[accept+1])
	}
}

func TestLostOperationIsUndone(t *testing.T) {
	p, createVolume := playUntilAccept(t)
	heal := p.cluster.Partition(0)
	createVolume()
	heal()
	if event := p.clients["scheduler"].next(""); event.text("type") != "RESCIND" {
		t.Fatalf("got %v, want RESCIND", event)
	}
	offers := p.next(&line{Who: "scheduler", Body: tree{"type": "OFFERS"}})
	if offers == nil || strings.Contains(fmt.Sprint(offers), "reservation") {
		t.Errorf("got %v, want an offer without reservations", offers)
	}
}

func TestVolumeSurvivesRestarts(t *testing.T) {
	p, createVolume := playUntilAccept(t)
	createVolume()
	file := filepath.Join(p.cluster.WorkDir(0), "volumes/roles/dewar/v1/file")
	wait.Until(t, "the agent to store the volume", func() bool {
		stored, _ := os.ReadFile(filepath.Join(p.cluster.WorkDir(0), "meta/resources.json"))
		return strings.Contains(string(stored), "persistence")
	})
	p.must(os.WriteFile(file, nil, 0o644))

	first := agentWithVolume(t, p.cluster, "")
	p.must(p.cluster.StartAgent(0))
	p.must(p.cluster.StartMaster())
	if got := agentWithVolume(t, p.cluster, ""); got != first {
		t.Errorf("after restarts, the volume is on agent %s, want %s", got, first)
	}
	p.must(p.cluster.RenewAgentID(0))
	agentWithVolume(t, p.cluster, first)
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

// agentWithVolume waits until an agent other than except has a volume, and returns its ID.
func agentWithVolume(t *testing.T, c *minimesos.Cluster, except string) (id string) {
	t.Helper()
	operator := newClient(t, "http://"+c.Master()+"/api/v1")
	wait.Until(t, "an agent with a volume", func() bool {
		_, body, err := operator.send(map[string]any{"type": "GET_AGENTS"}, nil)
		var response tree
		if err != nil || json.Unmarshal([]byte(body), &response) != nil {
			return false
		}
		agents, _ := response.at("get_agents", "agents").([]any)
		return slices.ContainsFunc(agents, func(a any) bool {
			agent := tree(a.(map[string]any))
			id = agent.text("agent_info", "id", "value")
			return id != except && strings.Contains(fmt.Sprint(agent["total_resources"]), "persistence:map[id:v1]")
		})
	})
	return id
}
