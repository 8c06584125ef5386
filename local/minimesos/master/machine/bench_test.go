package machine

import (
	"fmt"
	"testing"
)

// One task from launch to end, while 2,000 others run on 100 agents.
func BenchmarkTask(b *testing.B) {
	c := newCluster()
	c.do("subscribe web")
	for i := range 100 {
		c.do(fmt.Sprintf("register a%d cpus=64,mem=65536,ports=31000-32000", i))
		accept := fmt.Sprintf("accept web m0-O%d", i)
		for j := range 20 {
			accept += fmt.Sprintf(" t%d-%d/x%d-%d@a%d:cpus=1,mem=512", i, j, i, j, i)
		}
		c.do(accept)
	}
	c.do("wait 10s")
	offer := 100
	for b.Loop() {
		id := fmt.Sprintf("t%d", c.updates)
		on := fmt.Sprintf("a%d", offer%100)
		c.do(fmt.Sprintf("accept web m0-O%d %s@%s:cpus=1", offer, id, on))
		for _, state := range []string{"STARTING", "RUNNING", "FINISHED"} {
			c.do("update " + on + " " + id + " " + state)
			c.do("acknowledge web " + id + " " + on)
		}
		c.do("wait 6s")
		c.takeOutput()
		offer++
	}
}
