package claim

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// A registration is read by other versions while its task runs. It applies only to the cgroups
// that were created for its directory, in its boot.
func TestRegistrationFormat(t *testing.T) {
	sample, err := os.ReadFile("testdata/registration-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var r Registration
	if err := json.Unmarshal(sample, &r); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(r); err != nil || !bytes.Equal(got, bytes.TrimSpace(sample)) {
		t.Errorf("got %s, %v; want %s", got, err, sample)
	}
	for _, tc := range []struct {
		dir  task.Dir
		boot string
		want bool
	}{
		{r.Dir, r.Boot, true},
		{r.Dir, "later", false},
		{r.Dir + "-copy", r.Boot, false},
	} {
		if got := r.Cgroups.IsFor(string(tc.dir), tc.boot); got != tc.want {
			t.Errorf("IsFor(%s, %s) = %v, want %v", tc.dir, tc.boot, got, tc.want)
		}
	}
}
