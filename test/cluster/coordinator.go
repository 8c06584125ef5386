package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// CoordinatorURL is the coordinator_url that jobs can use.
const CoordinatorURL = "http://" + coordinatorAddress

const (
	coordinatorAddress = "coordinator:80"
	coordinatorLatency = 2 * time.Second
)

// coordinator is the server that an sla_policy can name.
type coordinator struct {
	server  *http.Server
	denies  bool
	allowed map[string]time.Time // by JOB/INSTANCE, when it last allowed the instance to stop
}

// SetCoordinator sets whether the coordinator allows tasks to stop. At first it does.
func (c *Cluster) SetCoordinator(allow bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.coordinator.denies = !allow
}

func (c *Cluster) startCoordinator() {
	listener, err := c.Net.Host("coordinator").Listen(coordinatorAddress)
	c.must(err)
	c.coordinator.allowed = map[string]time.Time{}
	c.coordinator.server = &http.Server{Handler: http.HandlerFunc(c.serveCoordinator)}
	go c.coordinator.server.Serve(listener)
}

func (c *Cluster) serveCoordinator(w http.ResponseWriter, r *http.Request) {
	_, instance, _ := strings.Cut(r.URL.Query().Get("task"), "/") // after the cluster
	time.Sleep(coordinatorLatency)
	c.mu.Lock()
	defer c.mu.Unlock()
	allow := !c.coordinator.denies
	if allow {
		c.coordinator.allowed[instance] = time.Now()
	}
	c.logLocked("coordinator: may %s stop? %v", instance, allow)
	fmt.Fprintf(w, `{"drain": %v}`, allow)
}
