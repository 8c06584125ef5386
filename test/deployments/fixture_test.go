package deployments

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// platform is a host or a cluster with one version of Dewar.
type platform struct {
	bin       string
	env       []string
	isCluster bool
	services  atomic.Int64
}

func newHost(t *testing.T, bin string) *platform {
	dir := t.TempDir()
	p := &platform{bin: bin}
	p.env = []string{
		"PATH=" + os.Getenv("PATH"),
		"HOME=" + dir,
		"DEWAR_ROOT=" + filepath.Join(dir, "tasks"),
		"DEWAR_MESOS_ROOT=" + filepath.Join(dir, "mesos"),
		"DEWAR_IMAGES=" + filepath.Join(dir, "images"),
	}
	return p
}

func startCluster(t *testing.T, bin string) *platform {
	address := ports.Address(t)
	p := newHost(t, bin)
	p.isCluster = true
	p.env = append(p.env, "DEWAR_SCHEDULER=http://"+address)
	local := p.command("local", "--dir", t.TempDir(), "--listen", address)
	local.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	must(t, local.Start())
	t.Cleanup(func() {
		must(t, local.Process.Signal(syscall.SIGTERM))
		must(t, local.Wait())
	})
	wait.Until(t, "the agents", func() bool {
		_, output := p.dewar("cluster", "agents")
		return strings.Contains(output, "agent4")
	})
	return p
}

func (p *platform) command(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, "dewar"), args...)
	cmd.Env = p.env
	return cmd
}

func (p *platform) dewar(args ...string) (status int, output string) {
	cmd := p.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return -1, err.Error()
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// service is a task name or a job, to which versions are deployed.
type service struct {
	*platform
	t      *testing.T
	name   string
	shared string // $SHARED
	port   int    // on a host
}

func newService(t *testing.T, p *platform) *service {
	s := &service{platform: p, t: t, name: fmt.Sprint("shop", p.services.Add(1)), shared: t.TempDir(), port: ports.Port(t)}
	self, err := os.Executable()
	must(t, err)
	must(t, os.Symlink(self, filepath.Join(s.shared, "app")))
	t.Cleanup(s.stop)
	return s
}

func (s *service) stop() {
	args := []string{"kill", "--now", s.name}
	if s.isCluster {
		args = []string{"job", "stop", "--wait", "www/prod/" + s.name}
	}
	if status, output := s.dewar(args...); status != 0 {
		s.t.Errorf("dewar %s: exit status %d\n%s", args, status, output)
	}
}

const (
	taskFormat = `{name: %s, resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, env: {VERSION: %q, SHARED: %q, PATH: "%[3]s:/usr/bin:/bin"}, processes: [%s]}`
	jobFormat  = `jobs: [{role: www, environment: prod, name: %s, service: %t, update_config: {watch: %s, start_timeout: %s, %s}, task: %s}]`
)

// prepare writes the file of a version, and returns the command that deploys it.
func (s *service) prepare(version string, r release, opts options) (args []string) {
	watch := cmp.Or(opts.watch, "2s")
	timeout := cmp.Or(opts.timeout, "2m")
	file := filepath.Join(s.shared, "shop.yaml")
	content := fmt.Sprintf(taskFormat, s.name, version, s.shared, r)
	if s.isCluster {
		content = fmt.Sprintf(jobFormat, s.name, !opts.batch, watch, timeout, opts.update, content)
	}
	must(s.t, os.WriteFile(file, []byte(content), 0o644))
	if s.isCluster {
		return []string{"job", "run", "--atomic", file}
	}
	args = []string{"run", "--detach", "--replace", "--atomic", "--timeout", timeout, "--watch", watch, file}
	if strings.Contains(string(r), "http") {
		args = append(args, "--port", fmt.Sprint("http=", s.port))
	}
	return args
}

// deploy deploys a version, and checks the outcome.
func (s *service) deploy(version string, r release, opts options, want outcome) {
	s.t.Helper()
	s.forgetWork()
	status, output := s.dewar(s.prepare(version, r, opts)...)
	s.t.Logf("version %s:\n%s", version, output)
	if status != want.status {
		s.t.Fatalf("version %s: exit status %d, want %d", version, status, want.status)
	}
	if !strings.Contains(output, want.message) {
		s.t.Errorf("version %s: the output lacks %q", version, want.message)
	}
	if want.works != "" && strings.Contains(output, "the service is down") {
		s.t.Errorf("version %s: the service is reported as down", version)
	}
	if !opts.batch {
		s.forgetWork()
	}
	if want.works != "" {
		wait.Until(s.t, "work", func() bool { return s.workers() != "" })
	}
	if wait.Poll(4*workInterval, func() bool { return s.workers() != want.works }) {
		s.t.Fatalf("after deploying version %s, the versions that work are %q, want %q", version, s.workers(), want.works)
	}
}

func (s *service) forgetWork() { must(s.t, os.WriteFile(filepath.Join(s.shared, "work"), nil, 0o644)) }

// workers returns the versions that have done work since forgetWork.
func (s *service) workers() string {
	records, err := os.ReadFile(filepath.Join(s.shared, "work"))
	must(s.t, err)
	versions := strings.Fields(string(records))
	slices.Sort(versions)
	return strings.Join(slices.Compact(versions), " ")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
