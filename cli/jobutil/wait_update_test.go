package jobutil

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// An update can be rolled back before any instance has failed, for example if it cannot reserve
// resources.
func TestUpdateErrorGivesReasonOfRollback(t *testing.T) {
	for reason, result := range map[string]string{"the host is full": "ROLLED_BACK: the host is full", "": "ROLLED_BACK"} {
		u := &v1.Update{Job: "www/prod/db", Status: v1.UpdateRolledBack, Over: true, Steps: []v1.UpdateStep{
			{Status: v1.UpdateRollingForward, Message: "more memory"},
			{Status: v1.UpdateRollingBack, Message: reason},
			{Status: v1.UpdateRolledBack},
		}}
		want := "update of www/prod/db is " + result + `; see "dewar update status www/prod/db"`
		if got := UpdateError(u).Error(); got != want {
			t.Errorf("UpdateError() = %q, want %q", got, want)
		}
	}
}
