package scheduler

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

const (
	redisKey = "www/prod/redis"
	redisJob = `
jobs:
  - role: www
    environment: prod
    name: redis
    cluster: local
    service: true
    update_config: {watch: 100ms}
    task:
      resources: {cpu: 0.5, ram: %s, disk: 64MB}
      storage: [{name: data, size: %s}]
      processes:
        - {name: redis, cmdline: exec redis-server --bind 127.0.0.1 --port %s --dir data --appendonly yes --appendfsync always}
`
)

// redisFixture is a local cluster with a job that runs Redis.
type redisFixture struct {
	*localFixture
	port   string
	server string // the run_id of the server that stored the last value
	value  string // that value
}

func (f *redisFixture) jobFile(ram, size string) string {
	path := filepath.Join(f.TempDir(), "redis.yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, redisJob, ram, size, f.port), 0o644); err != nil {
		f.Fatal(err)
	}
	return path
}

func (f *redisFixture) mustRun(args ...string) string {
	f.Helper()
	out, status := f.runCLI(args...)
	if status != 0 {
		f.Fatalf("dewar %q: exit status %d:\n%s", args, status, out)
	}
	return out
}

// redis returns the reply to a command, and whether the command succeeded.
func (f *redisFixture) redis(args ...string) (string, bool) {
	out, err := exec.Command("redis-cli", append([]string{"-e", "-p", f.port}, args...)...).Output()
	return strings.TrimSpace(string(out)), err == nil
}

// checkData waits for a new server, checks that it has the last value, and stores another one.
func (f *redisFixture) checkData(event string) {
	f.Helper()
	var server, value string
	f.waitFor("a new server after "+event, func() (ok bool) {
		info, _ := f.redis("INFO", "server")
		if server = regexp.MustCompile(`run_id:\w+`).FindString(info); server == "" || server == f.server {
			return false
		}
		value, ok = f.redis("GET", "event")
		return ok
	})
	if value != f.value {
		f.Fatalf("after %s, Redis has the value %q, want %q", event, value, f.value)
	}
	f.waitFor("Redis to store a value", func() bool { _, ok := f.redis("SET", "event", event); return ok })
	f.server, f.value = server, event
}

func (f *redisFixture) waitForStop() {
	f.Helper()
	f.waitFor("the task to stop", func() bool { v := f.volumes(); return len(v) == 1 && v[0].Task == "" })
}

func (f *redisFixture) volumes() []v1.Volume {
	f.Helper()
	list, err := f.ListVolumes(context.Background(), "")
	if err != nil {
		f.Fatal(err)
	}
	return list.Volumes
}

func (f *redisFixture) stopCluster() {
	if f.cluster.ProcessState == nil {
		_ = f.cluster.Process.Signal(syscall.SIGINT) // Wait reports a cluster that has already exited
		if err := f.cluster.Wait(); err != nil {
			f.Errorf("dewar local: %v", err)
		}
	}
}

func TestLocalRedisKeepsItsData(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "redis-server")
	needs.Program(t, "redis-cli")
	dir := t.TempDir()
	f := &redisFixture{localFixture: startLocal(t, "--agents", "2", "--dir", dir)}
	t.Cleanup(f.stopCluster)
	_, f.port, _ = net.SplitHostPort(ports.Address(t))
	f.volumes() // waits for the scheduler
	f.mustRun("job", "create", f.jobFile("128MB", "100MB"))
	f.checkData("the creation")
	volume := f.volumes()[0]
	agent := strings.TrimPrefix(volume.Host, "agent")

	f.mustRun("job", "restart", redisKey)
	f.checkData("a restart")

	larger := f.jobFile("256MB", "200MB")
	f.mustRun("job", "update", "--wait", larger)
	f.checkData("an update")

	f.sendCommand("was killed", "kill-agent", agent)
	f.sendCommand("started a new one", "restart-scheduler")
	f.sendCommand("was restarted", "return-agent", agent)
	f.checkData("restarts of the agent and the scheduler")

	f.mustRun("cluster", "drain", volume.Host)
	f.waitForStop()
	f.mustRun("cluster", "activate", volume.Host)
	f.checkData("a drain")

	f.mustRun("job", "kill", redisKey)
	f.waitForStop()
	f.mustRun("job", "rm", redisKey)
	if list := f.mustRun("volume", "list", "redis/0"); !regexp.MustCompile(redisKey + `/0 +data +200MB +` + volume.Host + ` +unused +[0-9.]+ .?B +[0-9.]+ MB +` + volume.ID).MatchString(list) {
		t.Errorf("dewar volume list does not show the unused volume:\n%s", list)
	}
	f.mustRun("job", "create", larger)
	f.checkData("the job's removal")

	f.stopCluster()
	f.cluster = f.dewar("--agents", "2", "--dir", dir)
	if err := f.cluster.Start(); err != nil {
		t.Fatal(err)
	}
	f.checkData("a restart of the cluster")

	if out, status := f.runCLI("volume", "rm", "--yes", redisKey); status == 0 {
		t.Errorf("dewar volume rm deleted a volume in use:\n%s", out)
	}
	if out, status := f.runCLI("volume", "rm", redisKey); status != 5 || !strings.Contains(out, "is in use") {
		t.Errorf("dewar volume rm exited with status %d, want 5 before it asks for confirmation:\n%s", status, out)
	}
	f.mustRun("job", "kill", redisKey)
	f.waitForStop()
	f.mustRun("volume", "rm", "--yes", "redis/0", "data")
	f.waitFor("the data to be deleted", func() bool {
		left, _ := filepath.Glob(filepath.Join(dir, "agent*/volumes/roles/*/[^.]*")) // the dot files belong to the role
		return len(left)+len(f.volumes()) == 0
	})
}

// TestStatefulServicesGuide runs the manual's commands to back up, restore and move a volume.
func TestStatefulServicesGuide(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "python3")
	t.Parallel()
	const job = "/v1/jobs/www/prod/counter"
	r := startTutorial(t, t.TempDir(), "--agents", "2")
	visit := func(want string) {
		t.Helper()
		if got := r.get(r.running(job)[0], "/count"); got != want {
			t.Fatalf("the counter is %q, want %q", got, want)
		}
	}
	r.follow(statefulGuide, "In a cluster")
	visit("1")
	r.follow(backupGuide, "Back up a job's volume")
	visit("2")
	visit("3")
	r.save(backupGuide, "Restore a volume")
	r.follow(backupGuide, "Restore a job's volume")
	visit("2")

	r.host = r.running(job)[0].Host
	r.follow(backupGuide, "Retire a host")
	visit("3")
	if host := r.running(job)[0].Host; host == r.host {
		t.Errorf("the instance is still on %s", host)
	}
	r.runLine("dewar task scp counter/0:data copy && grep -x 3 copy/count")
}
