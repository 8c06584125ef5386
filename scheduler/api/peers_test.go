package api

import (
	"net/http"
	"testing"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A repeated request to remove a node succeeds if its first response was lost. A new
// request for the same node fails, because the node is gone.
func TestRemovePeerIsIdempotent(t *testing.T) {
	needs.Time(t)
	address := ports.Address(t)
	f := newFixture(t, service.Config{Store: openStore(t, store.Config{Name: "a", Bind: address})})
	other, err := store.Open(store.Config{Dir: t.TempDir(), Name: "b", Bind: ports.Address(t), Join: []string{address}, Log: logging.NewFunc(t.Logf)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { other.Close() }) // it may fail because the node was removed from the cluster
	var c v1.Cluster
	id := ""
	wait.Until(t, "the other node to become a voter", func() bool {
		f.mustDo(http.MethodGet, "/v1/cluster", "", &c)
		for _, p := range c.Peers {
			if p.Voter && !p.Leader {
				id = p.ID
			}
		}
		return id != ""
	})
	for range 2 {
		c = v1.Cluster{}
		f.mustDo(http.MethodDelete, "/v1/cluster/peers/"+id, "", &c, "Idempotency-Key", "k1")
		if len(c.Peers) != 1 {
			t.Errorf("peers after the removal = %+v, want one", c.Peers)
		}
	}
	if code := f.do(http.MethodDelete, "/v1/cluster/peers/"+id, "", nil, "Idempotency-Key", "k2"); code != http.StatusConflict {
		t.Errorf("new request for the removed node: got status %d, want 409", code)
	}
}
