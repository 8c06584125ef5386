package mesostest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/master"
	"github.com/dewarhq/dewar/test/support/wait"
)

// installed is a cluster of real Mesos daemons, with the directory layout of minimesos.
type installed struct {
	master *daemon
	agents []*daemon
}

// StartInstalled starts the daemons of the Mesos installation at prefix. They write
// to log, which may be nil, and listen on ports from newPort.
func StartInstalled(prefix string, config minimesos.Config, log io.Writer, newPort func() int) (Daemons, error) {
	c := &installed{master: newDaemon(prefix, "mesos-master", filepath.Join(config.Dir, "master"), newPort())}
	c.master.args = append(c.master.args, masterFlags(config.Master)...)
	for i := range max(1, config.Agents) {
		agentConfig := config.Agent
		if config.ConfigureAgent != nil {
			config.ConfigureAgent(i, &agentConfig)
		}
		d := newDaemon(prefix, "mesos-agent", filepath.Join(config.Dir, fmt.Sprint("agent-", i)), newPort())
		d.args = append(d.args, "--master="+c.Master(), "--launcher_dir="+filepath.Join(prefix, "libexec/mesos"))
		d.args = append(d.args, agentFlags(d.dir, agentConfig)...)
		isolation, err := isolationFlags(agentConfig)
		if err != nil {
			return nil, err
		}
		d.args = append(d.args, isolation...)
		c.agents = append(c.agents, d)
	}
	for _, d := range append([]*daemon{c.master}, c.agents...) {
		d.log = log
		if err := d.start(); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

func masterFlags(c master.Config) []string {
	// Mesos rejects a ping timeout below one second.
	agentTimeout := cmp.Or(c.PingTimeout, 15*time.Second) * time.Duration(cmp.Or(c.MaxPingTimeouts, 5))
	return []string{
		"--hostname=127.0.0.1", "--quorum=1",
		"--agent_ping_timeout=1secs", fmt.Sprint("--max_agent_ping_timeouts=", max(3, int(agentTimeout.Seconds()))),
		durationFlag("allocation_interval", cmp.Or(c.AllocationInterval, time.Second)),
	}
}

func agentFlags(dir string, c agent.Config) []string {
	toJSON := func(v any) string {
		data, err := json.Marshal(v)
		if err != nil {
			panic(err) // resources and strings can always be encoded
		}
		return string(data)
	}
	flags := []string{
		"--hostname=" + cmp.Or(c.Hostname, "localhost"), "--resources=" + toJSON(c.Resources),
		"--containerizers=mesos",
		"--no-systemd_enable_support", "--registration_backoff_factor=10ms", fmt.Sprint("--switch_user=", os.Geteuid() == 0),
		durationFlag("executor_reregistration_timeout", min(cmp.Or(c.ReregistrationTimeout, 2*time.Second), 15*time.Second)), // the most that Mesos accepts
		durationFlag("executor_shutdown_grace_period", cmp.Or(c.ShutdownGrace, 5*time.Second)),
	}
	for _, name := range []string{"runtime_dir", "fetcher_cache_dir", "docker_store_dir", "appc_store_dir"} {
		flags = append(flags, "--"+name+"="+filepath.Join(dir, name))
	}
	if len(c.Attributes) > 0 {
		var attributes []string
		for _, a := range c.Attributes {
			attributes = append(attributes, a.Name+":"+a.Text.GetValue())
		}
		flags = append(flags, "--attributes="+strings.Join(attributes, ";"))
	}
	if c.Environment != nil {
		flags = append(flags, "--executor_environment_variables="+toJSON(c.Environment))
	}
	return flags
}

func durationFlag(name string, d time.Duration) string {
	return fmt.Sprintf("--%s=%dms", name, d.Milliseconds())
}

func (c *installed) Master() string         { return c.master.address }
func (c *installed) WorkDir(i int) string   { return c.agents[i].dir }
func (c *installed) StopMaster() error      { return c.master.kill() }
func (c *installed) StartMaster() error     { return c.master.start() }
func (c *installed) StopAgent(i int) error  { return c.agents[i].kill() }
func (c *installed) StartAgent(i int) error { return c.agents[i].start() }

// Close kills the daemons and the containers, which outlive their agents.
func (c *installed) Close() error {
	errs := []error{c.master.kill()}
	for _, d := range c.agents {
		errs = append(errs, d.kill())
		if !wait.Poll(wait.DefaultTimeout, func() bool { return killContainers(d.dir) == 0 }) {
			errs = append(errs, fmt.Errorf("processes are still running in %s", d.dir))
		}
		_ = syscall.Unmount(d.dir, syscall.MNT_DETACH) // only filesystem/linux makes it a mount
	}
	return errors.Join(errs...)
}

// killContainers kills the processes whose working directory or Mesos sandbox is below an agent's
// directory, and returns their number.
func killContainers(dir string) (n int) {
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		cwd, _ := os.Readlink(process + "/cwd") // the process may have exited
		environ, _ := os.ReadFile(process + "/environ")
		contained := strings.HasPrefix(cwd, dir+"/") || strings.Contains(string(environ), "MESOS_SANDBOX="+dir+"/")
		pid, err := strconv.Atoi(filepath.Base(process))
		if err == nil && contained && syscall.Kill(pid, syscall.SIGKILL) == nil {
			thaw(pid)
			n++
		}
	}
	return n
}

// daemon is a master or an agent.
type daemon struct {
	log     io.Writer
	address string
	dir     string
	args    []string
	process *os.Process // nil while it is stopped
	exited  chan struct{}
}

func newDaemon(prefix, program, dir string, portNumber int) *daemon {
	port := strconv.Itoa(portNumber)
	args := []string{filepath.Join(prefix, "sbin", program), "--ip=127.0.0.1", "--port=" + port, "--work_dir=" + dir, "--logging_level=WARNING"}
	return &daemon{address: "127.0.0.1:" + port, dir: dir, args: args}
}

// start replaces the daemon's process, and waits until it responds.
func (d *daemon) start() error {
	if err := d.kill(); err != nil {
		return err
	}
	cmd := exec.Command(d.args[0], d.args[1:]...)
	cmd.Stderr = d.log
	cmd.WaitDelay = time.Second // a container may have inherited stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%s: %w", PrefixEnv, err)
	}
	exited := make(chan struct{})
	d.process = cmd.Process
	d.exited = exited
	go func() {
		defer close(exited)
		_ = cmd.Wait() // it is killed, or has logged why it exited
	}()
	healthy := false
	wait.Poll(wait.DefaultTimeout, func() bool {
		select {
		case <-exited:
			return true
		default:
			healthy = d.isHealthy()
			return healthy
		}
	})
	if !healthy {
		return fmt.Errorf("%s does not respond at %s", d.args[0], d.address)
	}
	return nil
}

// isHealthy reports whether the daemon serves its API, which a master does only after its recovery.
func (d *daemon) isHealthy() bool {
	client := http.Client{Timeout: wait.DefaultTimeout}
	resp, err := client.Post("http://"+d.address+"/api/v1", "application/json", strings.NewReader(`{"type": "GET_HEALTH"}`))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	recoveringAgent := resp.StatusCode == http.StatusServiceUnavailable && strings.HasSuffix(d.args[0], "agent")
	return resp.StatusCode == http.StatusOK || recoveringAgent
}

func (d *daemon) kill() error {
	if d.process == nil {
		return nil
	}
	if err := d.process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-d.exited
	d.process = nil
	return nil
}
