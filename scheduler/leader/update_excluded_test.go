package leader

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// The job serves on a1, and is not ready on a2.
func TestUnreadyExcludedInstanceGoesFirstIfItCanMove(t *testing.T) {
	for _, tt := range []struct{ name, hosts, command, want string }{
		{name: "move", hosts: "host-a1,host-a3", want: "a2"},
		{name: "fewer hosts", hosts: "host-a1", want: "a1"},
		{name: "drained target", hosts: "host-a1,host-a3", command: "drain host-a3\ndecide", want: "a1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newTestCluster(t, 0)
			job := updateOf("www/prod/web", strings.Fields("1 everywhere readiness"))
			job.Constraints = map[string]string{"host": "host-a1,host-a2"}
			c.apply(fsm.Event{Created: &fsm.Created{Job: job}})
			c.run(t, "offer o1 a1 4\noffer o2 a2 4\noffer o3 a3 4\ndecide\nstart\nhealth #2 checks=fail")
			c.run(t, tt.command)

			job.Constraints = map[string]string{"host": tt.hosts}
			c.apply(fsm.Event{Updated: &fsm.Updated{Job: job}})
			c.pace()
			var stopped []string
			for task := range c.s.ActiveTasks("www/prod/web") {
				if task.Status == fsm.TaskKilling {
					stopped = append(stopped, task.Agent)
				}
			}
			if !slices.Equal(stopped, []string{tt.want}) {
				t.Errorf("the update stops the tasks on %v, want %s", stopped, tt.want)
			}
		})
	}
}
