package file

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidateLengths(t *testing.T) {
	const job = "jobs: [{role: www, environment: prod, name: %s, task: {name: t, cwd: /%s, resources: {cpu: 1, ram: 1GB}, processes: [{name: p, cmdline: serve}]}}]"
	for _, test := range []struct {
		name, cwd int
		want      string
	}{
		{255, 4095, "<nil>"},
		{256, 4095, "the maximum length is 255 bytes"},
		{255, 4096, "cwd is too long: 4096 bytes"},
	} {
		f, err := Parse("job.yaml", fmt.Appendf(nil, job, strings.Repeat("n", test.name), strings.Repeat("d", test.cwd-1)))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Validate(nil); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("a name of %d bytes and a cwd of %d: got %v, want %s", test.name, test.cwd, err, test.want)
		}
	}
}
