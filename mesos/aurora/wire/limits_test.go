package wire

import (
	"strings"
	"testing"
)

func TestExecutorRejectsCostlyData(t *testing.T) {
	r := strings.Repeat
	for data, want := range map[string]string{
		`{"task": {"x": ` + r("[", 9000) + r("]", 9000) + `}}`:  "nested more than 100 deep",
		`{"task": {"processes": [` + r("{},", 60_000) + `{}]}}`: "more than 100000 values",
	} {
		a := assignedTask(data)
		if _, err := a.Assignment(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %.200v, want %q", err, want)
		}
	}
}
