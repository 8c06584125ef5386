package machine

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

// The reason in a journal may have been worded by another version.
func TestRuleIgnoresStoredReason(t *testing.T) {
	m := New(task.DefaultTask())
	for _, r := range []Record{
		Created{ID: "t", Name: "t", Format: JournalFormat}, Attached{BootID: "boot"},
		DiskExceeded{Used: 2, Allowed: 1}, Cleaning{Result: Failed, Reason: "old wording"},
	} {
		if err := m.Apply(Instant{Boot: 1, Wall: 1}, r); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.Rule(); got != RuleDisk {
		t.Errorf("Rule() = %q, want %q", got, RuleDisk)
	}
}

// A link that is replaced while the task stops is not why it has failed.
func TestRuleOfDetachedVolume(t *testing.T) {
	exceeded := DiskExceeded{Used: 2, Allowed: 1}
	detached := StorageDetached{Reason: "replaced", Fatal: true}
	failed := Cleaning{Result: Failed, Reason: "another wording"}
	for want, records := range map[FailureRule][]Record{
		FailedByStorage:   {exceeded, detached, failed},
		FailedByDiskLimit: {exceeded, failed, detached},
	} {
		m := New(task.DefaultTask())
		for _, r := range append([]Record{Created{ID: "t", Name: "t", Format: JournalFormat}, Attached{BootID: "boot"}}, records...) {
			if err := m.Apply(Instant{Boot: 1, Wall: 1}, r); err != nil {
				t.Fatal(err)
			}
		}
		if got := m.FailureRule(); got != want {
			t.Errorf("FailureRule() = %v after %+v, want %v", got, records, want)
		}
	}
}
