package web

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// version returns a digest of the state on which a user bases the named action, and of the form's warning. A
// form is rejected if that has changed before it is submitted.
//
// It omits what changes all the time, such as the progress of an update or the tasks of a crash loop.
// Otherwise nobody could stop those.
func (t target) version(name, warning string) string {
	digest := sha256.New()
	add := func(values ...any) { fmt.Fprintln(digest, values...) }
	add(warning)
	if d := t.drain; d != nil {
		add("drain", d.At.UnixNano(), d.Reason)
	}
	if j := t.job; j != nil {
		add("job", j.Created.UnixNano(), j.Revision, j.Newest, j.Size, j.Rolling != nil)
		for _, i := range t.stopped {
			if t.instances == nil || slices.Contains(t.instances, i) {
				add("stopped", i)
			}
		}
		if u := service.LastUpdate(j); u != nil {
			add("update", u.Revision, u.Status)
			if u.Status == fsm.ForwardPaused { // a resume would accept these
				add(u.Batch, u.Failed, len(u.Failures))
			}
			if n := len(u.Steps); n > 0 {
				add(u.Steps[n-1].At.UnixNano())
			}
		}
		if c := j.Cron; c != nil {
			add("cron", c.Suspended)
			if c.Running != nil && (name == "run" || name == "kill") { // these can stop the run
				add(c.Running.Due.UnixNano())
			}
		}
	}
	return fmt.Sprintf("%.8x", digest.Sum(nil))
}

// stoppedInstances returns the instances of a job that a user has stopped.
func stoppedInstances(s *fsm.State, j *fsm.Job) (stopped []int) {
	for i := range j.Size {
		if s.Instances[fsm.Slot{Job: j.Key, Instance: i}].Wanted == fsm.Stopped {
			stopped = append(stopped, i)
		}
	}
	return stopped
}
