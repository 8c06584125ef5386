package jobs

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestReservationsAreShown(t *testing.T) {
	r := v1.Capacity{CPU: 0.5, RAM: 1 << 30, Disk: 20 << 30, GPU: 1}
	agent := v1.Agent{ID: "a1", Host: "h1", State: v1.AgentIdle, Reserved: r, Attributes: "rack:r1;zone:a,b"}
	for got, want := range map[string]string{
		Quotas([]v1.Quota{{Role: "db", Reserved: r}, {Role: "www"}}): "ROLE CPUS MEMORY DISK GPUS RESERVED db - - - - cpu=0.5,ram=1GB,disk=20GB,gpu=1 www - - - - -",
		Agents([]v1.Agent{agent}, time.Now()):                        "HOST TASKS AGENT STATE FREE RESERVED ATTRIBUTES h1 0 a1 idle - cpu=0.5,ram=1GB,disk=20GB,gpu=1 rack:r1;zone:a,b",
	} {
		if strings.Join(strings.Fields(got), " ") != want {
			t.Errorf("got\n%s\nwant the words %s", got, want)
		}
	}
}
