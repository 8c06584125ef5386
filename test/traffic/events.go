package traffic

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// Event is something that happens to the shop, which then recovers.
type Event struct {
	Name    string
	Targets []string // the jobs that it can happen to, or "scheduler"
	Fault   bool     // it may fail requests
	run     func(s *Shop, target string) error
}

// Targets lists the targets of all events.
var Targets = []string{"web", "proxy", "scheduler"}

// Events lists all events.
var Events = []Event{
	{Name: "Update", Targets: []string{"web", "proxy"}, run: replacing(2, (*Shop).update)},
	{Name: "Canary and promotion", Targets: []string{"web", "proxy"}, run: replacing(2, (*Shop).promoteCanary)},
	{Name: "Restart", Targets: []string{"web", "proxy"}, run: replacing(2, (*Shop).restart)},
	{Name: "Release that never becomes ready", Targets: []string{"web", "proxy"}, run: (*Shop).deployUnready},
	{Name: "Scaling down and up", Targets: []string{"web", "proxy"}, run: replacing(1, (*Shop).scale)},
	{Name: "Drain", Targets: []string{"web", "proxy"}, run: replacing(1, (*Shop).drain)},
	{Name: "Failover", Targets: []string{"scheduler"}, run: (*Shop).replaceScheduler},
	{Name: "Outage of 45 s", Targets: []string{"scheduler"}, run: (*Shop).suspendScheduler},
	{Name: "Crash", Targets: []string{"web"}, Fault: true, run: replacing(1, (*Shop).crash)},
	{Name: "Hang of 20 s", Targets: []string{"web"}, Fault: true, run: (*Shop).hang},
	{Name: "Host accepts no connections for 20 s", Targets: []string{"web"}, Fault: true, run: (*Shop).silenceHost},
}

const (
	outageDuration = 45 * time.Second
	faultDuration  = 20 * time.Second
)

// replacing adds a check that run has replaced at least n tasks of its job.
func replacing(n int, run func(*Shop, string) error) func(*Shop, string) error {
	return func(s *Shop, job string) error {
		before, err := s.endpoints(job)
		if err != nil {
			return err
		}
		if err := errors.Join(run(s, job), s.settle()); err != nil {
			return err
		}
		after, err := s.endpoints(job)
		added := slices.DeleteFunc(after, func(e v1.Endpoint) bool {
			return slices.ContainsFunc(before, func(old v1.Endpoint) bool { return old.Task == e.Task })
		})
		if err == nil && len(added) < n {
			err = fmt.Errorf("%d tasks of %s were replaced, want %d", len(added), job, n)
		}
		return err
	}
}

// deploy deploys a new release of a job with additional update settings, and checks the exit status.
func (s *Shop) deploy(job, settings string, status int) error {
	const config = "update_config: {"
	s.releases++
	return errors.Join(
		s.Edit(job, "env:\n", fmt.Sprintf("env:\n        RELEASE_%d: new\n", s.releases)),
		s.Edit(job, config, config+settings),
		s.dewar(status, "job", "run", s.File, keyPrefix+job),
		s.Edit(job, config+settings, config))
}

func (s *Shop) update(job string) error { return s.deploy(job, "", 0) }

func (s *Shop) promoteCanary(job string) error {
	const awaitsPromotion = 6
	return errors.Join(s.deploy(job, "canary: 1, ", awaitsPromotion), s.dewar(0, "job", "promote", "--wait", keyPrefix+job))
}

func (s *Shop) deployUnready(job string) error {
	const good, bad = "cmdline: ", "cmdline: exec sleep 600; "
	return errors.Join(s.Edit(job, good, bad), s.deploy(job, "start_timeout: 8s, ", 1), s.Edit(job, bad, good))
}

func (s *Shop) restart(job string) error {
	return s.dewar(0, "job", "restart", "--wait", keyPrefix+job)
}

func (s *Shop) scale(job string) error {
	return errors.Join(s.dewar(0, "job", "scale", keyPrefix+job, "1"), s.settle(), s.dewar(0, "job", "scale", keyPrefix+job, "2"))
}

// drain drains a host of the job, other than that of the only database.
func (s *Shop) drain(job string) error {
	db, dbErr := s.endpoints("db")
	tasks, err := s.endpoints(job)
	if err := errors.Join(dbErr, err); err != nil {
		return err
	}
	host := tasks[0].Host
	if host == db[0].Host {
		host = tasks[len(tasks)-1].Host
	}
	return errors.Join(s.dewar(0, "cluster", "drain", "--wait", host), s.dewar(0, "cluster", "activate", host))
}

func (s *Shop) replaceScheduler(string) error { return s.dewar(0, "local", "restart-scheduler") }

func (s *Shop) suspendScheduler(string) error {
	resume, err := suspend(findProcesses("", filepath.Join(s.stateDir, "scheduler")))
	if err == nil {
		time.Sleep(outageDuration)
	}
	return errors.Join(err, resume())
}

// server returns a task of the job, and those of its processes whose command line contains text.
func (s *Shop) server(job, text string) (v1.Endpoint, []int, error) {
	tasks, err := s.endpoints(job)
	if err != nil {
		return v1.Endpoint{}, nil, err
	}
	return tasks[0], findProcesses(tasks[0].Task, text), nil
}

func (s *Shop) crash(job string) error {
	_, pids, err := s.server(job, "app.py")
	if err == nil {
		err = signalAll(pids, syscall.SIGKILL)
		time.Sleep(faultDuration)
	}
	return err
}

// hang suspends a server. The kernel still accepts its connections.
func (s *Shop) hang(job string) error {
	_, pids, err := s.server(job, "app.py")
	if err != nil {
		return err
	}
	resume, err := suspend(pids)
	time.Sleep(faultDuration)
	return errors.Join(err, resume())
}

// silenceHost imitates a host without power that Mesos has not yet missed. It suspends a task with
// its supervisor, so that it stays listed, and fills its accept queue, so that the kernel ignores
// further connection attempts.
func (s *Shop) silenceHost(job string) error {
	task, pids, err := s.server(job, "")
	if err != nil {
		return err
	}
	resume, err := suspend(pids)
	address := net.JoinHostPort(task.Address, strconv.Itoa(task.Ports["http"]))
	for err == nil {
		var conn net.Conn
		conn, err = net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			defer conn.Close()
		}
	}
	if !os.IsTimeout(err) {
		return errors.Join(err, resume())
	}
	time.Sleep(faultDuration)
	return resume()
}

// findProcesses returns the processes whose working directory contains dir and whose command line
// contains text. One of them must be unique to this cluster.
func findProcesses(dir, text string) (pids []int) {
	paths, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, path := range paths {
		cwd, _ := os.Readlink(path + "/cwd") // the process may have exited
		cmdline, _ := os.ReadFile(path + "/cmdline")
		if strings.Contains(cwd, dir) && strings.Contains(string(cmdline), text) {
			pid, _ := strconv.Atoi(filepath.Base(path))
			pids = append(pids, pid)
		}
	}
	return pids
}

// suspend stops processes. The caller must call resume, also after an error.
func suspend(pids []int) (resume func() error, err error) {
	return func() error { return signalAll(pids, syscall.SIGCONT) }, signalAll(pids, syscall.SIGSTOP)
}

func signalAll(pids []int, signal syscall.Signal) (err error) {
	if len(pids) == 0 {
		return errors.New("no process to signal")
	}
	for _, pid := range pids {
		err = errors.Join(err, syscall.Kill(pid, signal))
	}
	return err
}
