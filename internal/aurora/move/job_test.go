package move

import (
	"encoding/json"
	"strings"
	"testing"
)

// A job that cannot run here gets its file, so that it can be mended there.
func TestFileOfRefusedJob(t *testing.T) {
	j := Job{Cluster: "eu1"}
	if err := json.Unmarshal([]byte(`{"key": {"role": "www", "environment": "prod", "name": "web"}, "instanceCount": 1,
		"taskConfig": {"container": {"docker": {"image": "web", "parameters": [{"name": "label", "value": "x"}]}}}}`), &j); err != nil {
		t.Fatal(err)
	}
	text, err := j.File("")
	if err != nil || !strings.Contains(text, "# parameters are options of Docker") || !strings.Contains(text, "parameters: [{name: label, value: x}]") {
		t.Errorf("%v\n%s", err, text)
	}
}
