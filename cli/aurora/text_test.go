package aurora

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// Scripts parse this text. Do not change the expectations when the text of dewar changes.
func TestFixedText(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.Local)
	status := &v1.JobStatus{
		Job:     v1.Job{Key: "www/prod/web", Service: true, Instances: 1, Revision: 1, Created: now.Add(-5 * time.Second), Tasks: map[string]int{v1.TaskRunning: 1}, Health: &v1.JobHealth{}},
		Contact: "a@b", SLA: &v1.SLA{Window: 5, Uptime: 0.5, Start: 2}, Rolling: "any wording",
		UpdateProgress: &v1.UpdateProgress{Revision: 2, Status: v1.UpdateRollingForward, Instances: 1},
		Each:           []v1.Instance{{Task: &v1.Task{Status: v1.TaskRunning, Host: "h1", Since: now.Add(-3 * time.Second), Ports: map[string]int{"http": 80}}}},
	}
	update := &v1.Update{Job: "www/prod/web", Revision: 2, Status: v1.UpdateRollingForward, Touched: 1, Failed: 1,
		Steps: []v1.UpdateStep{{At: now, By: "ada", Status: v1.UpdateRollingForward}}, Failures: []v1.UpdateFailure{{At: now, Task: "t", Message: "m"}}}
	quota := v1.Quota{Role: "www"}
	quota.Limits.Disk = new(int64(37035 << 10))
	got := formatJobStatus(status, now) + formatUpdate(update) + formatQuotas([]v1.Quota{quota}) + formatJobDiff(&v1.Diff{Job: "j"}) +
		formatJobDiff(&v1.Diff{Job: "j", New: true}) + formatCron(&v1.Cron{Job: "j", Schedule: "0 3 * * *", Timezone: "UTC", Held: v1.CronPaused}, now)
	const want = `service www/prod/web  1 instances, 1 running
revision   1, first created 5s ago
contact    a@b
uptime     50 % in the last 24 hours; a new task runs after 2s
under way  update to revision 2: ROLLING_FORWARD, 0 of 1 instances are good

INSTANCE  STATE    FOR  HOST  PORTS
0         RUNNING  3s   h1    http=80
update of www/prod/web to revision 2  ROLLING_FORWARD
1 instances: 0 good, 0 in progress, 1 failed
  2026-01-02 03:04:05  ROLLING_FORWARD  by ada
instance 0 has failed at 2026-01-02 03:04:05
  m
  task t
ROLE  CPUS  MEMORY  DISK     GPUS
www   -     -       37035KB  -
job j is the same
job j is not there yet
job j: 0 3 * * * in UTC
its schedule is paused: dewar cron resume j
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the text changed (-want +got):\n%s", diff)
	}
}

// Without the values for a fixed text, the scheduler's sentences are shown.
func TestStatusWithOnlySentences(t *testing.T) {
	status := &v1.JobStatus{
		Rolling: "update to revision 2: ROLLING_FORWARD, 0 of 1 instance updated",
		Due:     "0 3 * * *, next run at 2026-01-02 03:00 +02:00",
	}
	if got := formatRollout(status); got != status.Rolling {
		t.Errorf("formatRollout() = %q, want %q", got, status.Rolling)
	}
	if got := formatSchedule(status); got != status.Due {
		t.Errorf("formatSchedule() = %q, want %q", got, status.Due)
	}
}

func TestNetrc(t *testing.T) {
	passwords := parseNetrc(`# machine commented password no
machine S1.example.org login me password one
macdef init
machine macro password no

machine s2
  login password
  password "t#wo"
machine s3 login me
default login me password fallback`)
	if diff := cmp.Diff(map[string]string{"s1.example.org": "one", "s2": "t#wo"}, passwords); diff != "" {
		t.Errorf("passwords differ (-want +got):\n%s", diff)
	}
	c := &client.Client{URLs: []string{"http://example.org", "http://s1.example.org:8081", "http://s2"}}
	useNetrc(c, passwords)
	if c.Token != "one" || len(c.URLs) != 1 {
		t.Errorf("got token %q for %q, want it only for s1.example.org", c.Token, c.URLs)
	}
}
