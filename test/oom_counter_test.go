package test

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The next run gets a new cgroup, in which the kernel counts from 0.
func TestOOMCounterKeepsKillOfMainProcess(t *testing.T) {
	s := newShell(t)
	if !s.cgroups {
		t.Skip("needs: root, with a memory controller")
	}
	s.startAPI(`cmdline: 'test $DEWAR_RUN -lt 2 && exec ` + load.MemoryHog + `; touch up; exec sleep 1000',
  restart: always, min_duration: 0, resources: {ram: 32MB}`)
	wait.Until(t, "the third run", func() bool {
		found, _ := filepath.Glob(s.dir + "/tasks/*/sandbox/up") // the pattern is valid
		return len(found) > 0
	})
	metrics := s.do("dewar metrics broken")
	if !regexp.MustCompile(`dewar_oom_kills_total\{.*process="api"\} 2\n`).MatchString(metrics) {
		t.Errorf("want two OOM kills:\n%s", metrics)
	}
}
