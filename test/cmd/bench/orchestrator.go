package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/mesostest"
)

// waitTimeout limits every wait for a cluster.
const waitTimeout = time.Minute

// service is a job that runs a command line with bash, restarts it at once, and is updated one
// instance at a time. Each new instance must run for one second before the next is replaced.
type service struct {
	name      string
	instances int
	cmdline   string
}

// orchestrator is a running cluster. Its commands do not wait for instances to start.
type orchestrator interface {
	jobFile(service) string
	create(file string) *exec.Cmd
	update(file string) *exec.Cmd
	remove(name string) *exec.Cmd
	close() error
}

// dewarJob takes the name, the number of instances and the command line. It has no watch, because a
// task without checks becomes ready only after it has run for a second.
const dewarJob = `{"jobs": [{
  "role": "root", "environment": "test", "name": %q, "service": true, "instances": %d,
  "update_config": {"batch_size": 1, "watch": "0s"},
  "task": {
    "resources": {"cpu": 0.01, "ram": "32MB", "disk": "16MB"},
    "processes": [{"name": "main", "cmdline": %q, "restart": "always", "min_duration": 0}]}}]}`

// dewarCluster is dewar local, or a scheduler on a real Mesos. It listens on the default address.
type dewarCluster struct {
	contestant
	scheduler *daemon
	mesos     mesostest.Daemons // nil for dewar local
	observer  *daemon           // nil for dewar local, whose scheduler reads the tasks itself
}

func startDewarCluster(c contestant) (orchestrator, error) {
	d := &dewarCluster{contestant: c}
	dir := filepath.Join(c.Dir, "cluster")
	cmd := d.cli("local", "--agents", "1", "--dir", dir)
	if c.Mesos != "" {
		if err := d.startMesos(); err != nil {
			return nil, err
		}
		cmd = exec.Command(filepath.Join(c.Bin, "dewar-scheduler"), "--master", d.mesos.Master(), "--dir", dir, "--insecure",
			"--shim", filepath.Join(c.Bin, "dewar-shim"), "--executor", filepath.Join(c.Bin, "dewar-executor"))
	}
	var err error
	d.scheduler, err = startDaemon(c.Dir, cmd, func() bool { return d.cli("job", "list").Run() == nil })
	return d, err
}

// startMesos starts a master and an agent. The agent gets an observer, which stands for the part of a
// Nomad client that serves logs and usage.
func (d *dewarCluster) startMesos() error {
	config := minimesos.Config{Dir: filepath.Join(d.Dir, "mesos")}
	config.Agent.Resources = []mesos.Resource{scalar("cpus", 4), scalar("mem", 4096), scalar("disk", 4096)}
	port := 5049 // all ports of the network namespace are free
	var err error
	d.mesos, err = mesostest.StartInstalled(d.Mesos, config, nil, func() int { port++; return port })
	if err != nil {
		return err
	}
	const address = "127.0.0.1:1338"
	observer := exec.Command(filepath.Join(d.Bin, "dewar-observer"), "--listen", address,
		"--root", filepath.Join(d.Dir, "tasks"), "--mesos-root", d.mesos.WorkDir(0))
	d.observer, err = startDaemon(d.Dir, observer, func() bool { return acceptsConnections(address) })
	return err
}

func acceptsConnections(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}

func scalar(name string, value float64) mesos.Resource {
	kind := mesos.SCALAR
	return mesos.Resource{Name: name, Type: &kind, Scalar: &mesos.Value_Scalar{Value: value}}
}

func (d *dewarCluster) cli(args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(d.Bin, "dewar"), args...)
}

func (d *dewarCluster) jobFile(s service) string {
	return fmt.Sprintf(dewarJob, s.name, s.instances, s.cmdline)
}

func (d *dewarCluster) create(file string) *exec.Cmd { return d.cli("job", "create", file) }
func (d *dewarCluster) update(file string) *exec.Cmd { return d.cli("job", "update", file) }
func (d *dewarCluster) remove(name string) *exec.Cmd { return d.cli("job", "kill", "root/test/"+name) }

func (d *dewarCluster) close() error {
	if d.mesos == nil {
		return d.scheduler.stop()
	}
	return errors.Join(d.scheduler.stop(), d.observer.stop(), d.mesos.Close())
}

// daemon is a long-running process of an orchestrator.
type daemon struct {
	process *os.Process
	exited  chan struct{}
}

// startDaemon starts cmd with its log in dir, and waits until it is ready.
func startDaemon(dir string, cmd *exec.Cmd, ready func() bool) (*daemon, error) {
	log, err := os.Create(filepath.Join(dir, filepath.Base(cmd.Path)+".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // it must outlast an interrupt until stop
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	d := &daemon{process: cmd.Process, exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // the log says why it exited
		close(d.exited)
	}()
	for deadline := time.Now().Add(waitTimeout); time.Now().Before(deadline); {
		select {
		case <-d.exited:
			output, err := os.ReadFile(log.Name())
			return nil, errors.Join(fmt.Errorf("%s exited: %s", cmd.Path, output), err)
		case <-time.After(200 * time.Millisecond):
		}
		if ready() {
			return d, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("%s is not ready after %v", cmd.Path, waitTimeout), d.stop())
}

func (d *daemon) stop() error {
	if err := d.process.Signal(os.Interrupt); err != nil {
		return err
	}
	select {
	case <-d.exited:
		return nil
	case <-time.After(waitTimeout):
		return fmt.Errorf("process %d has not exited %v after SIGINT", d.process.Pid, waitTimeout)
	}
}
