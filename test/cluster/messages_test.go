package cluster_test

import (
	"bytes"
	"html"
	"net/url"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/cli/aurora"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/cluster"
)

// overrun describes a process that is stopped at its max_runtime. If it has a check, it is ready before.
const overrun = "cmdline: work ready=10s, max_runtime: 30s"

// The failure of that process, as it is stored and as it is shown.
const (
	storedFailure = "app exited with status 0: exceeded max_runtime (30s)"
	shownFailure  = "app exceeded max_runtime (30s)"
)

func TestTaskMessageReadsAlike(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		output, status := f.TryDewar("job", "run", f.JobFile("web", taskOf("cpu: 0.1", overrun)))
		if status != cmdio.ExitFailed {
			f.Errorf("job run exited with status %d, want %d", status, cmdio.ExitFailed)
		}
		f.wantShown("job run", output)
		f.wantShownBy("job list", "job status "+web, "job history "+web, "job why "+web, "cluster events --no-follow")
		f.wantShownOn("/", "/history", "/jobs/"+web, "/jobs/"+web+"/0")
		f.wantShown("the log", f.schedulerLog())

		f.wantStored("job status --json", f.Dewar("job", "status", "--json", web))
		f.wantStored("job history --json", f.Dewar("job", "history", "--json", web))
		f.wantStored("aurora job status", f.aurora("job", "status", "test/"+web))
		f.wantStored("aurora job status --write-json", f.aurora("job", "status", "--write-json", "test/"+web))
	})
}

func TestUpdateFailureReadsAlike(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		output, _ := f.TryDewar("job", "run", "--json", f.JobFile("web", serviceOf(1, overrun)))
		_, result, _ := strings.Cut(output, `"error":`)
		result, _, _ = strings.Cut(result, "\n")
		f.wantShown("the error in job run --json", result) // it is the sentence on stderr
		f.wantShown("job run", output)
		f.wantShownBy("update status "+web, "job list", "job why "+web)
		f.wantShownOn("/", "/jobs/"+web, "/jobs/"+web+"/versions")
		f.wantShown("the log", f.schedulerLog())

		f.wantStored("update status --json", f.Dewar("update", "status", "--json", web))
		f.wantStored("aurora update info", f.aurora("update", "info", "test/"+web, "2"))
	})
}

func TestRestartFailureReadsAlike(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const process = overrun + `, checks: [{role: readiness, shell: "true"}]`
		f.create("web", serviceOf(1, process))
		f.Dewar("job", "restart", web)
		for i := 1; i <= 2; i++ { // two replacements that overrun before they are ready are a crash loop
			f.Until("a replacement is launched", func() bool { return len(f.Launches(web)) > i })
			f.Launches(web)[i].SetUnready(true)
		}
		f.Until("the restart has failed", func() bool { return must(f.Client.JobStatus(f.Context(), web)).RestartFailure != nil })
		f.wantShownBy("job status "+web, "job why "+web)
		f.wantShownOn("/jobs/"+web, "/history?kind=restart")

		f.wantStored("the API", must(f.Client.JobStatus(f.Context(), web)).RestartFailure.Message)
	})
}

// The advice to promote canaries is shown with the commands of the guides, also to a search.
func TestCanaryAdviceReadsAlike(t *testing.T) {
	const (
		stored = `run "dewar update promote ` + web
		shown  = `run "dewar job promote ` + web
	)
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const config = "instances: 2, update_config: {watch: 0, canary: 1}, "
		f.create("web", config+cluster.Service(""))
		f.expect(cmdio.ExitCanaries, "job run "+f.JobFile("web", config+cluster.Service("", "env: {A: b}")))
		f.expect(0, "cluster events --no-follow", shown)
		if log := f.schedulerLog(); !strings.Contains(log, shown) {
			f.Errorf("the log lacks %q:\n%s", shown, log)
		}
		if page := f.page("/history?search=" + url.QueryEscape("job promote")); !strings.Contains(page, shown) {
			f.Errorf("a search does not find %q:\n%s", shown, page)
		}
		if output := f.aurora("update", "info", "test/"+web); !strings.Contains(output, stored) {
			f.Errorf("aurora update info lacks %q:\n%s", stored, output)
		}
	})
}

func (f fixture) wantShownBy(commands ...string) {
	f.Helper()
	for _, command := range commands {
		f.wantShown(command, f.Dewar(strings.Fields(command)...))
	}
}

func (f fixture) wantShownOn(paths ...string) {
	f.Helper()
	for _, path := range paths {
		f.wantShown("the page "+path, f.page(path))
	}
}

func (f fixture) wantShown(view, output string) {
	f.Helper()
	if !strings.Contains(output, shownFailure) || strings.Contains(output, storedFailure) {
		f.Errorf("%s must have %q, but not %q:\n%s", view, shownFailure, storedFailure, output)
	}
}

func (f fixture) wantStored(view, output string) {
	f.Helper()
	if !strings.Contains(output, storedFailure) {
		f.Errorf("%s lacks %q:\n%s", view, storedFailure, output)
	}
}

func (f fixture) schedulerLog() string {
	reader := logReader{fixture: f}
	return strings.Join(reader.lines(), "\n")
}

// page returns a page of the web UI, with its character references decoded.
func (f fixture) page(path string) string {
	_, body := f.Get(f.Nodes[0].URL + path)
	return html.UnescapeString(body)
}

// aurora runs a command of Aurora's client that must succeed, and returns its output.
func (f fixture) aurora(args ...string) string {
	f.Helper()
	var output bytes.Buffer
	streams := &cmdio.IOStreams{Out: &output, ErrOut: &output, Dial: f.Client.Dial}
	env := map[string]string{"DEWAR_SCHEDULER": f.Nodes[0].URL, "AURORA_CONFIG_ROOT": f.Dir, "HOME": f.Dir}
	config := aurora.Config{IO: streams, Getenv: func(name string) string { return env[name] }}
	if status := aurora.Main(f.Context(), "aurora", args, config); status != 0 {
		f.Fatalf("aurora %s exited with status %d:\n%s", strings.Join(args, " "), status, &output)
	}
	return output.String()
}
