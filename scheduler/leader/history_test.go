package leader

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// commands runs transcript commands that are separated by semicolons.
func (h *harness) commands(script string) {
	for line := range strings.SplitSeq(script, "; ") {
		h.command(line)
		must(checkInvariants(&h.s))
	}
}

func TestResultsExpireWithTheirJob(t *testing.T) {
	const shards = fsm.MaxHistoryTasks + 10
	h := newHarness()
	h.commands(fmt.Sprintf("create a/b/c %d max_task_failures=1; start; failed #1", shards))
	for n := 3; n <= shards; n++ {
		h.command(fmt.Sprint("finished #", n))
	}
	for _, step := range []string{"after 61m", "after 100h", "finished #2", "after 47h59m"} {
		h.commands(step)
		if counts := h.s.Counts("a/b/c"); counts[fsm.TaskFailed] != 1 || len(h.s.TasksOf("a/b/c")) != shards {
			t.Fatalf("%s: got %v, want %d tasks with one failure", step, counts, shards)
		}
	}
	h.commands("after 1m")
	if len(h.s.Jobs)+len(h.s.Tasks)+len(h.s.Agents) > 0 {
		t.Errorf("the job has not expired:\n%s", stateText(&h.s))
	}
}

func TestRetainedTasks(t *testing.T) {
	const cron = "create a/b/c 1 max_task_failures=1 when=0_0_1_1_*; cron start a/b/c; start; failed #1; after 100h"
	const service = "create a/b/c 2 service; start; kill a/b/c 0; "
	for script, want := range map[string]bool{
		cron:                                    true,
		cron + "; cron pause a/b/c; after 100h": true,
		cron + "; cron start a/b/c; start; after 100h":                                    true,
		cron + "; cron start a/b/c; start; finished #2; after 1h":                         false,
		cron + "; kill a/b/c; after 1h":                                                   false,
		service + "killed #1; after 100h":                                                 true,
		service + "killed #1; after 100h; restart a/b/c 0; after 1h":                      false,
		service + "lost #1; after 100h; running #1; killed #1; restart a/b/c 0; after 2h": true,
	} {
		h := newHarness()
		h.commands(script)
		if got := h.s.Tasks[h.taskID("#1")] != nil; got != want {
			t.Errorf("%s: the first task is stored: %v, want %v", script, got, want)
		}
	}
}

func TestStoppedJobsStay(t *testing.T) {
	const service = "create a/b/c 1 service; start; "
	const cron = "create a/b/c 1 when=0_0_1_1_*; "
	const expired = service + "kill a/b/c; killed #1; after 49h; "
	for script, want := range map[string]bool{
		service + "kill a/b/c; killed #1":                       true,
		service + "scale a/b/c 0; killed #1":                    true,
		service + "kill a/b/c 0 expire; killed #1":              false,
		service + "kill a/b/c 0 expire; kill a/b/c; killed #1":  true,
		"format 6; " + service + "kill a/b/c; killed #1":        false,
		"create a/b/c 1; start; kill a/b/c; killed #1":          false,
		cron + "kill a/b/c":                                     true,
		cron + "kill a/b/c expire":                              false,
		cron + "cron start a/b/c; start; kill a/b/c; killed #1": true,
		expired + "update a/b/c 1 pulse=1m; abort a/b/c":        true,
		"update a/b/c 1 pulse=1m; abort a/b/c":                  false,
	} {
		h := newHarness()
		h.commands(script + "; after 49h")
		job := h.s.Jobs["a/b/c"]
		if (job != nil) != want || len(h.s.Tasks)+len(h.s.Agents) > 0 || (job != nil && !h.s.IsExpired(job)) {
			t.Errorf("%s: want an expired job: %v, got:\n%s\n%s", script, want, stateText(&h.s), &h.out)
		}
	}
}

// A new service can take the key of a stopped cron job, but has no instances to select yet.
func TestUpdateOfExpiredCronJob(t *testing.T) {
	for update, wantService := range map[string]bool{"update a/b/c 1": true, "update a/b/c 1 only=0": false} {
		h := newHarness()
		h.commands("create a/b/c 1 when=0_0_1_1_*; kill a/b/c; " + update)
		if got := h.s.Jobs["a/b/c"].Cron == nil; got != wantService {
			t.Errorf("%s: the job is a service: %v, want %v\n%s", update, got, wantService, &h.out)
		}
	}
}

// Ten later revisions and the expiry of its last task leave only the Fallback to refer to a revision.
func TestRevisionOfFallbackIsKept(t *testing.T) {
	h := newHarness()
	h.transcribe("create www/prod/web 2 service\nstart")
	h.transcribe("update www/prod/web 2 only=0 cpu=2\nkilled #1\nstart")
	h.transcribe("update www/prod/web 2 only=0 cpu=3 readiness overlap watch=100h\nstart\nabort www/prod/web\nfailed #3")
	for i := range fsm.RetainedRevisions {
		h.transcribe(fmt.Sprintf("update www/prod/web 2 only=1 cpu=%d\nabort www/prod/web", 4+i))
	}
	h.transcribe("after 49h\nhealth #4 checks=fail")
	if old := h.s.Predecessor(fsm.Slot{Job: "www/prod/web", Instance: 0}); old == nil || old.Revision != 2 || h.s.Config(old) == nil {
		t.Errorf("got the old task %+v, want one with the configuration of revision 2", old)
	}
}
