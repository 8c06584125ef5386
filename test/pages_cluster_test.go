package test

import (
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// localCluster is a "dewar local" that starts when the first page needs it.
type localCluster struct {
	env   []string // lets the CLI find the cluster and its token
	start func() error
}

// newCluster returns a cluster that runs as user, with env added to its environment, and stops when
// t ends.
func newCluster(t *testing.T, user account, env ...string) *localCluster {
	address, dir := ports.Address(t), user.tempDir(t)
	c := &localCluster{env: []string{"DEWAR_SCHEDULER=http://" + address, "TMPDIR=" + dir}}
	var output strings.Builder
	cmd := user.command(dir, programs.Path(t, "dewar"), "local", "--listen", address)
	cmd.Env = append(cmd.Env, "TMPDIR="+dir, "DEWAR_IMAGES="+filepath.Join(dir, "images"))
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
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
func (c *localCluster) connect(s *shell) {
	if err := c.start(); err != nil {
		s.t.Fatal(err)
	}
	s.do("export " + strings.Join(c.env, " "))
	s.check("dewar job list")
}

// needsOwnCluster reports whether a page would disturb the others in the shared cluster, or has jobs
// with secrets, which a cluster reads from one directory.
func needsOwnCluster(page string) bool {
	hasJobSecrets := usesCluster.MatchString(page) && strings.Contains(page, "DEWAR_SECRETS=")
	return injectsFault.MatchString(page) || hasJobSecrets
}

var (
	jobFile = regexp.MustCompile("(?ms)^jobs:\n.*?^```$")
	jobName = regexp.MustCompile(`(?m)^  [- ] name: (\S+)`)
)

// requireDistinctJobs fails if two pages would deploy the same job to the shared cluster.
func requireDistinctJobs(t *testing.T, paths []string) {
	t.Helper()
	pageOf := map[string]string{}
	for _, path := range paths {
		page := text(t, path)
		if !usesCluster.MatchString(page) || needsOwnCluster(page) {
			continue
		}
		jobs := strings.Join(jobFile.FindAllString(page, -1), "\n") // a task file has processes at the same depth
		for _, m := range jobName.FindAllStringSubmatch(jobs, -1) {
			if other, ok := pageOf[m[1]]; ok && other != path {
				t.Fatalf("%s and %s both have a job named %s; rename one", other, path, m[1])
			}
			pageOf[m[1]] = path
		}
	}
}
