package leader

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Mesos rejects an operation silently, for example because of an ACL, and repeats its offer.
func TestRejectedOperationsAreReported(t *testing.T) {
	const key = "www/prod/db"
	seen := volumeOf(key+"/0", "a1")
	volume := place.Reservation{Owner: volumeOwner(&seen.Volume), Resources: place.Resources{Disk: seen.Volume.Size}, Persistent: true}
	job := updateOf(key, []string{"1"})
	job.Task.Storage = []task.Storage{{Name: "data", Size: 2 * seen.Volume.Size}}
	for want, tt := range map[string]struct {
		events  []fsm.Event
		offered place.Reservation
	}{
		"RESERVE and GROW_VOLUME": {[]fsm.Event{{VolumeSeen: seen}, {Created: &fsm.Created{Job: job}}}, volume},
		"DESTROY":                 {[]fsm.Event{{VolumeSeen: seen}, {VolumeRemoved: &fsm.VolumeRemoved{Job: key, Volume: seen.Volume.ID}}}, volume},
		"UNRESERVE":               {nil, place.Reservation{Owner: taskOwner(fsm.Slot{Job: key, Instance: 0}), Resources: place.Resources{CPU: 1}}},
	} {
		s, now := &fsm.State{}, time.Unix(1e9, 0)
		apply := func(events []fsm.Event) {
			for _, e := range events {
				e.At = now
				if rejection := s.Apply(e).Rejection; rejection != nil {
					t.Fatal(rejection)
				}
			}
		}
		apply([]fsm.Event{{Upgraded: &fsm.Upgraded{Format: fsm.Format}}})
		apply(tt.events)
		l := New(s, place.Config{})
		l.Subscribed(now)
		run := func(seconds int, reservations ...place.Reservation) {
			for range seconds {
				now = now.Add(time.Second)
				if len(l.Offers()) == 0 {
					agent, free := place.Agent{ID: "a1", Host: "host-a1"}, place.Resources{CPU: 8, RAM: 8 << 30, Disk: 8 << 30}
					l.Offer(now, place.Offer{ID: fmt.Sprint(now), Role: "dewar", Agent: agent, Resources: free, Reservations: reservations})
				}
				apply(l.Decide(now).Events)
			}
		}
		run(20, tt.offered)
		causes := l.Warnings(now)
		for _, cause := range l.WaitCauses(now, key) {
			causes = append(causes, cause)
		}
		if len(causes) != 1+len(s.Tasks) {
			t.Fatalf("%s: got %+v, want a warning and a cause for each task", want, causes)
		}
		for _, cause := range causes {
			if cause.Code != v1.CauseMesosOperation || !strings.Contains(cause.Message, "has not carried out "+want+"; the usual reasons are an ACL") {
				t.Errorf("%s: got %+v", want, cause)
			}
		}
		run(70)
		if warnings := l.Warnings(now); len(warnings) > 0 {
			t.Errorf("%s: after the resources are gone: %+v", want, warnings)
		}
	}
}
