package file

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestDependencyByName(t *testing.T) {
	for fields, want := range map[string]task.When{
		"":                                   task.WhenSuccess,
		"restart: on-failure":                task.WhenSuccess,
		"check: {shell: x}":                  task.WhenSuccess,
		"restart: always":                    task.WhenStarted,
		"ephemeral: true":                    task.WhenStarted,
		"restart: always, check: {shell: x}": task.WhenHealthy,
		"ephemeral: true, check: {shell: x}": task.WhenHealthy,
	} {
		for _, after := range []string{"[redis]", "redis"} {
			c, err := parseWithFiles(t, "processes: [{name: web, cmdline: x, after: "+after+"}, {name: redis, cmdline: x, "+fields+"}]", nil).Bind(nil)
			if err != nil {
				t.Fatal(err)
			}
			got, warned := c.Entries[0].Task.Processes[0].After[0], len(c.Warnings) > 0
			if got.Process != "redis" || got.When != want || warned != strings.HasPrefix(fields, "check") {
				t.Errorf("%q: got %+v and warnings %v, want %s", fields, got, c.Warnings, want)
			}
		}
	}
}

func TestHTTPPath(t *testing.T) {
	for fields, want := range map[string]string{
		"endpoint: /a":                    "ok",
		"path: /a":                        "",
		"path: /a, method: HEAD":          "",
		"path: /a, expected_response: up": "up",
	} {
		c, err := parseWithFiles(t, "processes: [{name: web, cmdline: x, check: {http: {port: 80, "+fields+"}}}]", nil).Bind(nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Entries[0].Task.Processes[0].Checks[0].HTTP; got.Endpoint != "/a" || got.Expect != want {
			t.Errorf("%s: got %+v, want the body %q", fields, got, want)
		}
	}
}

// A written "mode: standard" is a choice. The one that Dewar prints or submits is not.
func TestKeepLogsDefault(t *testing.T) {
	for logger, want := range map[string]string{
		"{}":                  "",
		"{destination: both}": "",
		"{mode: rotate}":      "",
		"{mode: standard}":    "web",
		"{destination: file, mode: standard, rotate: {log_size: 100MB, backups: 5}}": "web",
	} {
		written := mustContents(t, "processes: [{name: web, cmdline: x, logger: "+logger+"}]").Entries[0].Task
		printed, err := json.Marshal(written)
		if err != nil {
			t.Fatal(err)
		}
		reread := mustContents(t, string(printed)).Entries[0].Task
		if strings.Join(written.KeepLogs, " ") != want || strings.Join(reread.KeepLogs, " ") != want {
			t.Errorf("%s: keep_logs is %q, and %q after printing; want %q", logger, written.KeepLogs, reread.KeepLogs, want)
		}
	}
}
