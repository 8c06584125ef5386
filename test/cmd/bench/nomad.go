package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// nomadConfig is a server and a client in one process. It takes the data directory.
//
// By default Nomad contacts an update server, the metadata addresses of four clouds, and the host's
// Consul, Vault and Docker. The CPU capacity is raised so that all instances fit on any host.
//
// It also samples the usage of every task once per second, which Dewar reads only on request, and logs
// more than the Mesos daemons are configured to. Both are turned down, so that the work is the same.
const nomadConfig = `
data_dir = %q
bind_addr = "127.0.0.1"
disable_update_check = true
log_level = "WARN"
telemetry {
  collection_interval = "1h"
}
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
consul {
  auto_advertise = false
  client_auto_join = false
  server_auto_join = false
}
server {
  enabled = true
  bootstrap_expect = 1
}
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 40000
  gc_max_allocs = 1000
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
    "driver.allowlist" = "raw_exec"
  }
}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
`

// nomadJob takes the name, the number of instances and the command line. Durations are in
// nanoseconds.
const nomadJob = `{"Job": {"ID": %q, "Type": "service", "TaskGroups": [{
  "Name": "main", "Count": %d,
  "RestartPolicy": {"Mode": "delay", "Attempts": 100, "Interval": 1000000000000, "Delay": 1},
  "Update": {"MaxParallel": 1, "HealthCheck": "task_states", "MinHealthyTime": 1000000000},
  "Tasks": [{
    "Name": "main", "Driver": "raw_exec", "Resources": {"CPU": 10, "MemoryMB": 32},
    "Config": {"command": "/bin/bash", "args": ["-c", %q]}}]}]}}`

// checkNomadConfig returns an error unless config disables the requests to other hosts.
func checkNomadConfig(config string) error {
	for _, setting := range []string{
		`disable_update_check = true`,
		`"fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,`,
	} {
		isSetting := func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), setting) }
		if !slices.ContainsFunc(strings.Split(config, "\n"), isSetting) {
			return fmt.Errorf("the configuration of Nomad lacks %s", setting)
		}
	}
	return nil
}

// nomadCluster is a running Nomad agent.
type nomadCluster struct {
	contestant
	agent *daemon
}

// startNomad must only be called after checkNamespaces.
func startNomad(c contestant) (orchestrator, error) {
	config := fmt.Sprintf(nomadConfig, filepath.Join(c.Dir, "data"))
	if err := checkNomadConfig(config); err != nil {
		return nil, err
	}
	file := filepath.Join(c.Dir, "nomad.hcl")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		return nil, err
	}
	n := &nomadCluster{contestant: c}
	var err error
	n.agent, err = startDaemon(c.Dir, n.cli("agent", "-config", file), func() bool {
		out, err := n.cli("node", "status").Output()
		return err == nil && bytes.Contains(out, []byte(" ready"))
	})
	return n, err
}

func (n *nomadCluster) cli(args ...string) *exec.Cmd {
	cmd := exec.Command(n.Nomad, args...)
	cmd.Env = append(os.Environ(), "CHECKPOINT_DISABLE=1")
	return cmd
}

func (n *nomadCluster) jobFile(s service) string {
	return fmt.Sprintf(nomadJob, s.name, s.instances, s.cmdline)
}

func (n *nomadCluster) create(file string) *exec.Cmd {
	return n.cli("job", "run", "-detach", "-json", file)
}

func (n *nomadCluster) update(file string) *exec.Cmd { return n.create(file) }
func (n *nomadCluster) remove(name string) *exec.Cmd { return n.cli("job", "stop", "-detach", name) }
func (n *nomadCluster) close() error                 { return n.agent.stop() }

const cgroupRoot = "/sys/fs/cgroup"

// nomadCgroups returns Nomad's cgroups, which are at the top of each hierarchy below root.
func nomadCgroups(root string) []string {
	v1, _ := filepath.Glob(root + "/*/nomad") // the patterns are valid
	v2, _ := filepath.Glob(root + "/nomad.slice")
	return append(v1, v2...)
}

// checkNoNomad returns an error if the host has a process with one of the names, or Nomad's
// cgroups. All Nomad agents of a host share these cgroups, whatever their namespaces.
func checkNoNomad(root string, names ...string) error {
	for _, pid := range allPids() {
		if name := hostinfo.FirstLine(fmt.Sprintf("/proc/%d/comm", pid)); slices.Contains(names, name) {
			return fmt.Errorf("another Nomad runs on this host (%s, PID %d)", name, pid)
		}
	}
	if dirs := nomadCgroups(root); len(dirs) > 0 {
		return fmt.Errorf("this host has the cgroups of another Nomad: %s", strings.Join(dirs, ", "))
	}
	return nil
}

// removeNomadCgroups removes Nomad's cgroups. Their processes must have been killed.
func removeNomadCgroups(root string) error {
	var dirs []string
	var errs []error
	for _, top := range nomadCgroups(root) {
		errs = append(errs, filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				dirs = append(dirs, path)
			}
			return err
		}))
	}
	for _, dir := range slices.Backward(dirs) {
		errs = append(errs, waitFor("the cgroup "+dir+" is removed", 10*time.Second, func() bool {
			err := syscall.Rmdir(dir)
			return err == nil || err == syscall.ENOENT
		}))
	}
	return errors.Join(errs...)
}
