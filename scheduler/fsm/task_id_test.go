package fsm

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestIDStemIdentifiesInstance(t *testing.T) {
	for _, key := range []Key{"www/prod/db", "www/prod/db-1", Key("www/prod/" + strings.Repeat("x-", task.MaxID))} {
		want := IDStem(FormatTaskID(Slot{key, 1}, ""))
		for _, unique := range []string{"z", "3w5e11264sgsf"} {
			if got := IDStem(FormatTaskID(Slot{key, 1}, unique)); got != want {
				t.Errorf("got the stem %q, want %q", got, want)
			}
			if got := IDStem(FormatTaskID(Slot{key, 11}, unique)); got == want {
				t.Errorf("instances 1 and 11 have the stem %q", got)
			}
		}
	}
	if got := IDStem("foreign"); got != "" {
		t.Errorf("got the stem %q for an ID without an instance", got)
	}
}
