package scheduler

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// waitingService is a service with one instance, whose update waits for a host.
type waitingService struct {
	cliUser
	key string
	dir string // the old revision appends a line to "starts" here, and exits if it can remove "crash"
}

// createWaitingService creates the old revision of a waitingService.
func (f *fixture) createWaitingService(name, fields string, cpu float64) waitingService {
	f.Helper()
	s := waitingService{cliUser: f.newCLIUser(), key: f.ownRole() + "/test/" + name, dir: f.TempDir()}
	s.env = append(s.env, "DEWAR_SCHEDULER="+strings.Join(f.URLs, ","), "DEWAR_TOKEN="+f.Token)
	const oldTask = `resources: {cpu: %g, ram: 64MB, disk: 64MB},
  processes: [{name: p, cmdline: 'cd %s; echo >>starts; until rm crash 2>/dev/null; do sleep 0.2; done; exit 1'}]`
	s.dewar(0, "job", "create", "--wait", f.writeServiceFile(name, fields, fmt.Sprintf(oldTask, cpu, s.dir)))
	f.waitFor("the first start", func() bool { return s.starts() == 1 })
	return s
}

// starts returns how often the old revision has started.
func (s waitingService) starts() int {
	s.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "starts"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Fatal(err)
	}
	return bytes.Count(text, []byte("\n"))
}

func (s waitingService) expectStarts(want int) {
	s.Helper()
	if got := s.starts(); got != want {
		s.Fatalf("%s has started %d times, want %d", s.key, got, want)
	}
}

// expectUpdateWaits checks that the update is still waiting for a host.
func (s waitingService) expectUpdateWaits() {
	s.Helper()
	var all v1.Updates
	s.mustDo(http.MethodGet, "/v1/jobs/"+s.key+"/updates", nil, &all)
	if len(all.Updates) != 1 || all.Updates[0].Status != "ROLLING_FORWARD" {
		s.Fatalf("%s has the updates %+v, want one that is ROLLING_FORWARD", s.key, all.Updates)
	}
}

// crash makes the running process exit with status 1.
func (s waitingService) crash() {
	s.Helper()
	path := filepath.Join(s.dir, "crash")
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		s.Fatal(err)
	}
	s.waitFor("the process to exit", func() bool { return !pathExists(path) })
}

func (s waitingService) waitForCause(text string) {
	s.Helper()
	s.waitFor("dewar job why to say that "+text, func() bool {
		return strings.Contains(s.dewar(0, "job", "why", s.key), text)
	})
}
