package cluster_test

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

// Each word of a case is a process of a sequential task, which uses the named port after its colon. None exits.
func TestAuroraServiceWithTrailingStep(t *testing.T) {
	const aurora, announce = "compatibility: aurora, ", "announce: {primary_port: http}, "
	for name, c := range map[string]struct {
		job, task, processes string
		isReady              bool
	}{
		"step after the server":     {aurora, announce, "server:http note:profiler", true},
		"two steps":                 {aurora, announce, "server:http tidy: note:profiler", true},
		"no announcement":           {aurora, "", "server:http note:profiler", true},
		"announced port waits":      {aurora, announce, "migrate:jmx server:http", false},
		"server after a download":   {aurora, "", "fetch: server:http", false},
		"server after its own port": {aurora, "", "render:http server:http", false},
		"not Aurora's":              {"", announce, "server:http note:profiler", false},
	} {
		t.Run(name, func(t *testing.T) {
			var names, processes []string
			for word := range strings.FieldsSeq(c.processes) {
				name, port, _ := strings.Cut(word, ":")
				cmdline := "work"
				if port != "" {
					cmdline += " {{thermos.ports[" + port + "]}}"
				}
				names = append(names, name)
				processes = append(processes, "{name: "+name+", cmdline: '"+cmdline+"'}")
			}
			task := c.task + "resources: {cpu: 0.1, ram: 64MB}, processes: [" + strings.Join(processes, ", ") + "], constraints: [{order: [" + strings.Join(names, ", ") + "]}]"
			run(t, cluster.Config{Nodes: 1, Hosts: 1}, func(f fixture) {
				f.expect(0, "job create "+f.JobFile("web", c.job+"service: true, task: {"+task+"}"))
				if c.isReady {
					f.expect(0, "job wait --ready --timeout 30s "+web)
					return
				}
				f.expect(111, "job wait --ready --timeout 30s "+web, "timed out")
				f.expect(0, "job why "+web, "is waiting for "+names[0])
			})
		})
	}
}
