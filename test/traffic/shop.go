package traffic

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/ports"
)

const (
	keyPrefix      = "shop/dev/"
	commandTimeout = 5 * time.Minute
)

// Programs lists what the example requires.
var Programs = []string{"python3", "redis-server", "redis-cli", "haproxy", "dig"}

// Example is a copy of examples/shop. Only its port numbers differ.
type Example struct {
	File                          string // the job file
	DNSPort, ProxyPort, RedisPort string
}

// Copy copies the example from source to dir, and gives it three ports from firstPort on.
func Copy(source, dir string, firstPort int) (Example, error) {
	e := Example{
		File:      filepath.Join(dir, "shop.yaml"),
		DNSPort:   strconv.Itoa(firstPort),
		ProxyPort: strconv.Itoa(firstPort + 1),
		RedisPort: strconv.Itoa(firstPort + 2),
	}
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		return e, err
	}
	content, err := os.ReadFile(e.File)
	if err != nil {
		return e, err
	}
	replacer := strings.NewReplacer("8053", e.DNSPort, "8080", e.ProxyPort, "6380", e.RedisPort)
	return e, os.WriteFile(e.File, []byte(replacer.Replace(string(content))), 0o644)
}

// Edit replaces the first occurrence of old in the definition of a job.
func (e Example) Edit(job, old, replacement string) error {
	content, err := os.ReadFile(e.File)
	if err != nil {
		return err
	}
	const itemStart = "\n  - name: "
	jobs := strings.Split(string(content), itemStart)
	i := slices.IndexFunc(jobs, func(text string) bool { return strings.HasPrefix(text, job+"\n") })
	if i < 0 || !strings.Contains(jobs[i], old) {
		return fmt.Errorf("job %s of %s does not contain %q", job, e.File, old)
	}
	jobs[i] = strings.Replace(jobs[i], old, replacement, 1)
	return os.WriteFile(e.File, []byte(strings.Join(jobs, itemStart)), 0o644)
}

// Shop is the example, deployed on its own cluster.
type Shop struct {
	Example
	program      string // dewar
	stateDir     string // of the cluster
	api          *client.Client
	cluster      *exec.Cmd
	releasePorts func()
	releases     int // deployed so far
	requests     int // sent so far
}

// Start starts a cluster in the empty directory dir with the programs in bin, and deploys the
// example in source.
func Start(bin, source, dir string) (*Shop, error) {
	first, release, err := ports.Reserve(4)
	if err != nil {
		return nil, err
	}
	address := fmt.Sprint("127.0.0.1:", first)
	s := &Shop{
		program:      filepath.Join(bin, "dewar"),
		stateDir:     filepath.Join(dir, "cluster"),
		api:          &client.Client{URLs: []string{"http://" + address}, RetryTimeout: time.Minute},
		releasePorts: release,
	}
	s.Example, err = Copy(source, dir, first+1)
	if err == nil {
		s.cluster = s.command(context.Background(), "local", "--agent-ips", "--dir", s.stateDir, "--listen", address, "--dns-listen", "127.0.0.1:"+s.DNSPort)
		s.cluster.Stderr = os.Stderr
		s.cluster.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
		err = s.cluster.Start()
	}
	if err != nil {
		release()
		return nil, err
	}
	err = s.api.Do(context.Background(), "GET", "/leader", nil, &v1.Health{})
	if err == nil {
		err = s.dewar(0, "job", "run", s.File)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close stops the cluster and its tasks.
func (s *Shop) Close() error {
	defer s.releasePorts()
	return errors.Join(s.cluster.Process.Signal(os.Interrupt), s.cluster.Wait())
}

// ProxyLog returns what the load balancers have reported.
func (s *Shop) ProxyLog() string {
	output, _ := s.command(context.Background(), "job", "logs", "-t", "--since", "2m", keyPrefix+"proxy").CombinedOutput() // includes the error
	return string(output)
}

func (s *Shop) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.program, args...)
	cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+s.api.URLs[0])
	return cmd
}

// dewar runs a command, and checks its exit status.
func (s *Shop) dewar(status int, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := s.command(ctx, args...)
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status {
		return fmt.Errorf("dewar %q: %v, want exit status %d\n%s", args, err, status, output)
	}
	return nil
}

// endpoints returns the listed tasks of a job, at least one.
func (s *Shop) endpoints(job string) ([]v1.Endpoint, error) {
	endpoints, err := s.api.ListEndpoints(context.Background(), keyPrefix+job, "")
	if err == nil && len(endpoints) == 0 {
		err = fmt.Errorf("%s has no listed task", job)
	}
	return endpoints, err
}

// settle waits until the listed tasks are the only ones, so that none is starting or stopping.
func (s *Shop) settle() error {
	for deadline := time.Now().Add(commandTimeout); time.Now().Before(deadline); time.Sleep(250 * time.Millisecond) {
		tasks, err := s.api.ListTasks(context.Background(), client.TaskFilter{Job: keyPrefix + "*"})
		if err != nil {
			return err
		}
		active := slices.DeleteFunc(tasks, func(t v1.Task) bool { return v1.IsTerminal(t.Status) })
		listed, err := s.endpoints("*")
		if err != nil || len(listed) == len(active) {
			return err
		}
	}
	return errors.New("timed out waiting for tasks to start or stop")
}

// storedOrders returns how often the database has each order.
func (s *Shop) storedOrders() (map[string]int, error) {
	db, err := s.endpoints("db")
	if err != nil {
		return nil, err
	}
	output, err := exec.Command("redis-cli", "-e", "-h", db[0].Address, "-p", s.RedisPort, "-a", "change-me", "LRANGE", "orders", "0", "-1").Output()
	if err != nil {
		return nil, fmt.Errorf("read the orders: %w", err)
	}
	counts := make(map[string]int)
	for order := range strings.FieldsSeq(string(output)) {
		counts[order]++
	}
	return counts, nil
}
