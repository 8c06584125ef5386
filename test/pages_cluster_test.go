package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// sharedCluster is a "dewar local" that starts when the first page needs it.
type sharedCluster struct {
	env   []string // lets the CLI find the cluster and its token
	start func() error
}

// newSharedCluster returns a cluster that stops when t ends.
func newSharedCluster(t *testing.T) *sharedCluster {
	address, dir := ports.Address(t), t.TempDir()
	c := &sharedCluster{env: []string{"DEWAR_SCHEDULER=http://" + address, "TMPDIR=" + dir}}
	var output strings.Builder
	cmd := exec.Command(programs.Path(t, "dewar"), "local", "--listen", address)
	cmd.Env = append(os.Environ(), "TMPDIR="+dir, "DEWAR_IMAGES="+filepath.Join(dir, "images"))
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.start = sync.OnceValue(cmd.Start)
	t.Cleanup(func() {
		if cmd.Process == nil {
			return
		}
		if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("dewar local: %v", err)
		}
		t.Logf("dewar local printed:\n%s", &output)
	})
	return c
}

// connect directs the commands of a shell to the cluster, and waits until it responds.
func (c *sharedCluster) connect(s *shell) {
	if err := c.start(); err != nil {
		s.t.Fatal(err)
	}
	s.do("export " + strings.Join(c.env, " "))
	s.check("dewar job list")
}

var jobName = regexp.MustCompile(`(?m)^  [- ] name: (\S+)`)

// requireDistinctJobs fails if two pages would deploy the same job to the shared cluster.
func requireDistinctJobs(t *testing.T, paths []string) {
	t.Helper()
	pageOf := map[string]string{}
	for _, path := range paths {
		page := text(t, path)
		if !usesCluster.MatchString(page) || injectsFault.MatchString(page) {
			continue
		}
		for _, m := range jobName.FindAllStringSubmatch(page, -1) {
			if other, ok := pageOf[m[1]]; ok && other != path {
				t.Fatalf("%s and %s both have a job named %s; rename one", other, path, m[1])
			}
			pageOf[m[1]] = path
		}
	}
}
