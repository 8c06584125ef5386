package cluster_test

import (
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// rewordStatus turns every sentence of an executor to upper case, in which no pattern recognizes it.
func rewordStatus(s *mesos.TaskStatus) {
	if s.Message != nil {
		s.Message = new(strings.ToUpper(*s.Message))
	}
	var labels []mesos.Label
	for _, label := range s.GetLabels().GetLabels() {
		if label.Key == health.Label {
			summary := must(health.Decode(label.GetValue()))
			failure := summary.LastFailure.Value()
			for _, sentence := range []*string{&summary.Reason, &failure.Exit, &failure.StopReason} {
				*sentence = strings.ToUpper(*sentence)
			}
			summary.LastFailure = failure.Handle()
			label.Value = new(summary.Encode())
		}
		labels = append(labels, label)
	}
	s.Labels = &mesos.Labels{Labels: labels}
}

func TestRewordedCausesChangeNoOutcome(t *testing.T) {
	needs.Time(t)
	for name, edit := range map[string]func(*mesos.TaskStatus){"unchanged": nil, "reworded": rewordStatus} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, EditStatus: edit}, func(f fixture) {
				f.create("web", cluster.Service("v1"))
				for _, behavior := range []string{"ready=never", "exit=2s", "hang=5s"} {
					f.expect(1, "job run "+f.JobFile("web", "update_config: {start_timeout: 1m}, "+cluster.Service("v2 "+behavior)))
					if u := f.lastUpdate(web); u.Status != v1.UpdateRolledBack {
						f.Errorf("the update to %s is %s, want a rollback", behavior, u.Status)
					}
					f.expectVersion(1, "v1")
				}
				f.expect(1, "job run "+f.JobFile("batch", batchOf("exit=1s status=3")))

				f.Tasks(web)[0].FailLiveness()
				time.Sleep(2 * time.Minute)
				f.expect(0, "job wait --ready "+web)
				failure := must(f.Client.JobStatus(f.Context(), web)).Each[0].Health.LastFailure
				if failure == nil || failure.StoppedBy != "check" || !strings.HasPrefix(strings.ToLower(failure.String()), "check web/liveness") {
					f.Errorf("got the last failure %+v, want one that begins with the check that has stopped the run", failure)
				}

				f.Tasks(web)[0].Hang()
				f.expect(0, "job stop --wait "+web, "warning: instance "+web+"/0: web did not exit within")
			})
		})
	}
}

func TestUserReasonIsNotInterpreted(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", cluster.Service("v1")))
		f.expect(0, "job run "+f.JobFile("web", cluster.Service("v2")))
		f.Dewar("job", "revert", "--wait", "--reason", v1.UndoReasonPrefix+"2", web)
		if output := f.Dewar("job", "revisions", web); strings.Contains(output, "undone") {
			f.Errorf("a user's revert counts as an undo:\n%s", output)
		}
		if output := f.Dewar("job", "stop", "--wait", "--reason", "a test; forced stop: of nothing", web); strings.Contains(output, "warning") {
			f.Errorf("a user's reason counts as a forced stop:\n%s", output)
		}
	})
}
