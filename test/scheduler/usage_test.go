package scheduler

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestUsageThroughObserver(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	schedulerCerts, agentCerts := certificates(t)
	f, observer := newCluster(t, 1, false), ports.Address(t)
	f.node = f.newNode()
	f.url, f.CAFile = strings.Replace(f.url, "http:", "https:", 1), schedulerCerts.CAFile
	f.options = append(f.options, "--cert", schedulerCerts.Cert, "--key", schedulerCerts.Key, "--ca-file", schedulerCerts.CAFile, "--observers", observer)
	f.startNode(f.node)
	job := f.create("web", 1, "head -c 3000000 /dev/zero > data; while :; do sleep 0.01; done")
	f.waitFor("the task", func() bool { return len(f.running(job)) == 1 })
	host := f.running(job)[0].Host
	top := func(args ...string) (output string, status int) {
		cmd := exec.Command(programs.Path(t, "dewar"), append([]string{"job", "top"}, args...)...)
		cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+f.url, "DEWAR_CA_FILE="+f.CAFile)
		out, _ := cmd.CombinedOutput() // the caller checks the status
		return string(out), cmd.ProcessState.ExitCode()
	}
	config, err := (&mtls.Loader{Files: schedulerCerts}).Config()
	if err != nil {
		t.Fatal(err)
	}
	page, unreachable := f.url+strings.TrimPrefix(job, "/v1"), "cannot measure the tasks on "+host

	if output, status := top(); status != 111 || !strings.Contains(output, unreachable) || !strings.Contains(output, "1 task not measured") {
		t.Errorf("without an observer: exit status %d:\n%s", status, output)
	}
	f.waitFor("the job's page to name the host", func() bool { return strings.Contains(fetch(config, page), unreachable) })
	for args, want := range map[string]string{"web/1": "has no instance 1", "nobody": "no job is named", "--sort=size": "invalid --sort"} {
		if output, status := top(args); status != 100 || !strings.Contains(output, want) {
			t.Errorf("dewar job top %s: exit status %d, want 100 and %q:\n%s", args, status, want, output)
		}
	}

	f.startObserver(f.WorkDir(0), "--logs-listen", observer, "--logs-cert", agentCerts.Cert, "--logs-key", agentCerts.Key, "--logs-ca-file", agentCerts.CAFile)
	f.waitFor("usage of CPU, memory and disk", func() bool {
		usage, err := f.Usage(t.Context(), "", nil)
		if err != nil || len(usage.Tasks) != 1 {
			return false
		}
		u := usage.Tasks[0].Used
		return u.CPU != nil && *u.CPU > 0 && u.RAM != nil && *u.RAM > 0 && u.Disk != nil && *u.Disk >= 3000000
	})
	measured := regexp.MustCompile(`(?s)[0-9.]+ / [0-9.]+ \(\d+%\).*B / [0-9.]+ .B \(\d+%\).*MB / [0-9.]+ .B \(\d+%\)`)
	f.waitFor("usage in the command and on the pages", func() bool {
		output, status := top("web/0")
		return status == 0 && measured.MatchString(output) && measured.MatchString(fetch(config, page)) && measured.MatchString(fetch(config, page+"/0"))
	})

	var results []v1.TaskUsage
	f.waitFor("a response about unknown tasks", func() bool {
		containers := []taskdir.Container{{Agent: "a", Framework: "f", Executor: "gone"}, {Agent: "..", Framework: "f", Executor: "e"}}
		results, err = remote.NewClient(observer, &mtls.Loader{Files: schedulerCerts}).ReadUsage(t.Context(), host, containers)
		return err == nil
	})
	if !strings.Contains(results[0].Error, "task directory not found") || !strings.Contains(results[1].Error, "invalid Mesos ID") {
		t.Errorf("unknown tasks: got %+v, want an error for each", results)
	}
}
