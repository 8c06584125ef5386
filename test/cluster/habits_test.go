package cluster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

// Stored text is displayed in the spelling of the guides, and the API keeps the one that clients parse.
func TestStoredSpellings(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const config = "instances: 2, update_config: {watch: 0, canary: 1}, "
		f.expect(0, "job run "+f.JobFile("web", config+cluster.Service("")))
		f.expect(6, "job run "+f.JobFile("web", config+cluster.Service("", "env: {A: b}")), "dewar job promote")
		for _, command := range []string{"update status ", "update list ", "job why "} {
			f.expect(0, command+web, "dewar job promote")
		}
		f.expect(0, "update status --json "+web, "dewar update promote")
		_, page := f.Get(f.Client.URLs[0] + "/jobs/" + web)
		if !strings.Contains(page, "{{ports.http}}") || strings.Contains(page, "thermos") || strings.Contains(page, "dewar update") {
			f.Errorf("the job's page has other spellings:\n%s", page)
		}
	})
}

func TestForeignCommands(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		file := f.JobFile("web", cluster.Service(""))
		f.expect(0, "job run "+file)
		f.expect(0, "job list www", "'www/*/*'")
		f.expect(0, "job list www/prod", "'www/prod/*'")
		url := f.Client.URLs[0]
		for command, hint := range map[string]string{
			"cluster undrain host":       "dewar cluster activate",
			"alloc logs web":             "dewar job logs",
			"deployment fail web":        "dewar job rollback",
			"job history -p web":         "revisions --diff",
			"job logs -stderr web":       "are included",
			"job run -var a=b f":         "--bind NAME",
			"job run -var-file=a f":      "--bind-file",
			"job status -json":           "use --json",
			"job stop -purge web":        "dewar job rm",
			"drain host":                 "dewar cluster drain",
			"get pods -o wide":           "dewar job list",
			"node status":                "dewar cluster agents",
			"up -d":                      "dewar deploy",
			"job delete web":             "dewar job rm",
			"job describe web":           "dewar job status",
			"job init":                   "dewar init --job",
			"job plan f":                 "dewar job run --dry-run",
			"job validate f":             "dewar validate",
			"job exec web/0 ls -l":       "put -- before",
			"job revert web 1":           "--to 1",
			"job run --detach f":         "dewar job update",
			"job run --prune f":          "dewar job stop",
			"job run --var a=b f":        "--bind",
			"job run --wait f":           "always waits",
			"job scale --replicas 2 web": "KEY COUNT",
			"job stop --purge web":       "dewar job rm",
			"job stop " + file:           "keys of its jobs: " + web,
		} {
			f.expect(100, command, hint)
		}
		f.expect(100, "job list --scheduler "+url+"/v1", "omit /v1")
		f.expect(111, "job list --scheduler "+strings.Replace(url, "http:", "https:", 1), "use http://")
	})
}

func TestForeignFields(t *testing.T) {
	const valid = `jobs:
  - role: www
    environment: prod
    service: true
    task:
      resources: {cpu: 1, ram: 64MB}
      processes: [{name: web, cmdline: serve, check: {tcp: {port: 80}, interval: 10}}]
`
	run(t, cluster.Config{}, func(f fixture) {
		path := filepath.Join(f.Dir, "jobs.yaml")
		for _, c := range []struct {
			from, to string
			status   int
			hint     string // empty if there must be no warning
		}{
			{"service: true", "cron_schedule: */5 * * * *", 100, "quote a value"},
			{"service: true", "cron_schedule: * * * * *", 100, "quote a value"},
			{"service: true", "cron_schedule: @daily", 100, "quote a value"},
			{"service: true", "type: service", 100, "service: true"},
			{"service: true", "namespace: a", 100, "use environment"},
			{"service: true", "env: {A: b}", 100, "task: {env:"},
			{"service: true", "volumes: []", 100, "use storage"},
			{"service: true", "service: false", 0, ""},
			{"task:", "update_config: {watch: 5000}\n    task:", 0, "5000ms"},
			{"task:", "update_config: {watch_secs: 5000}\n    task:", 0, ""},
			{"task:", "task:\n      env: [A=b]", 100, "env: {NAME: VALUE}"},
			{"task:", "task:\n      ports: [80]", 100, "ports: {http: 8080}"},
			{"task:", "task:\n      files: [{path: a, source: .}]", 100, "artifacts"},
			{"check:", "livenessProbe:", 100, "use check"},
			{"interval: 10", "interval: 10000", 0, "10000ms"},
			{"64MB", "256", 100, "256MB"},
			{"64MB", "8192", 0, "8192MB"},
			{"64MB", "67108864", 0, ""},
			{"64MB", "64MB, disk: 300", 0, "300MB"},
			{valid, "{apiVersion: apps/v1, kind: Deployment}", 100, "migration guides"},
			{valid, "apiVersion: v1\n---\napiVersion: v1", 100, "migration guides"},
			{"jobs:", "variables: {a: b}\njobs:", 100, "use values"},
			{valid, "{service: web, image: web, servers: [a]}", 100, "migration guides"},
		} {
			if err := os.WriteFile(path, []byte(strings.Replace(valid, c.from, c.to, 1)), 0o644); err != nil {
				f.Fatal(err)
			}
			output, status := f.TryDewar("job", "inspect", path)
			if status != c.status || !strings.Contains(output, c.hint) || (c.hint == "" && strings.Contains(output, "warning")) {
				f.Errorf("%s: want status %d and %q, got %d:\n%s", c.to, c.status, c.hint, status, output)
			}
		}
	})
}

func TestWaitReportsProbeResult(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(1, "job run "+f.JobFile("web", serviceOf(1, "cmdline: serve hang=0s, check: {tcp: {port: 80}}")), "not ready: check app/liveness is failing: no response")
	})
}
