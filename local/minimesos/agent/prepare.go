package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
)

// prepare fills dir, the run directory of an executor, and returns the Spec for its container.
func (a *Agent) prepare(r *run, dir string) (s container.Spec, err error) {
	s.Dir = dir
	command := r.Executor.Command
	if command == nil && r.Executor.Type == mesos.ExecutorInfo_DEFAULT {
		command = a.config.CommandExecutor
	}
	if command == nil {
		return s, errors.New("this agent has no command executor")
	}
	for _, uri := range command.URIs {
		if err := fetch(s.Dir, uri); err != nil {
			return s, fmt.Errorf("fetch %s: %w", uri.Value, err)
		}
	}
	s.Path, s.Args = command.GetValue(), command.Arguments
	if command.GetShell() {
		s.Path, s.Args = "/bin/sh", []string{"sh", "-c", command.GetValue()}
	}
	s.User = r.Framework.User
	if command.User != nil {
		s.User = *command.User
	}
	owner, err := container.Credential(s.User)
	if err != nil {
		return s, err
	}
	if err := a.linkVolumes(r, s.Dir, owner); err != nil {
		return s, fmt.Errorf("link persistent volumes: %w", err)
	}
	s.Env = a.environment(r, command, s.Dir)
	s.Cgroup = a.config.Cgroup.Child(r.Container)
	s.Limits.CPUs, _ = resources.CPUs(r.resources()...) // 0 if there are none
	s.InLeaf = a.config.LeafCgroups
	if a.config.LeafCgroups || a.config.Isolators {
		megabytes, _ := resources.Memory(r.resources()...)
		s.Limits.Memory = int64(megabytes) << 20
	}
	if a.config.Isolators {
		s.Limits.Quota = s.Limits.CPUs
		s.Limits.NoSwap = true
		s.PIDNamespace = true
	}
	return s, nil
}

// resources returns the resources of an executor and the tasks that it is launched with.
func (r *run) resources() []mesos.Resource {
	all := slices.Clone(r.Executor.Resources)
	for _, t := range r.Tasks {
		all = append(all, t.Info.Resources...)
	}
	return all
}

// makeDir creates the run directory and points the "latest" symlink to it.
func (a *Agent) makeDir(r *run) (string, error) {
	runs := a.config.WorkDir
	for _, part := range []string{
		"slaves", a.m.info.ID.Value, "frameworks", r.Framework.ID.Value, "executors", r.Executor.ExecutorID.Value, "runs",
	} {
		if part == "" || part == "." || part == ".." || strings.Contains(part, "/") {
			return "", fmt.Errorf("invalid name %q", part)
		}
		runs = filepath.Join(runs, part)
	}
	dir, latest := filepath.Join(runs, r.Container), filepath.Join(runs, "latest")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if err := os.Remove(latest); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	return dir, os.Symlink(dir, latest)
}

// environment returns the environment of an executor. It is the same as recorded from a
// real agent, with the PATH that the launcher adds. Variables in the executor's
// CommandInfo take precedence.
func (a *Agent) environment(r *run, command *mesos.CommandInfo, dir string) []string {
	endpoint := fmt.Sprintf("%s:%d", a.config.ip(), *a.m.info.Port)
	env := map[string]string{"LIBPROCESS_IP": a.config.ip(), "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	maps.Copy(env, a.config.Environment)
	maps.Copy(env, map[string]string{
		"LIBPROCESS_PORT":                      "0",
		"MESOS_AGENT_ENDPOINT":                 endpoint,
		"MESOS_CHECKPOINT":                     "0",
		"MESOS_DIRECTORY":                      dir,
		"MESOS_EXECUTOR_ID":                    r.Executor.ExecutorID.Value,
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD": formatDuration(shutdownGrace(a.config, r.Executor)),
		"MESOS_FRAMEWORK_ID":                   r.Framework.ID.Value,
		"MESOS_HTTP_COMMAND_EXECUTOR":          "0",
		"MESOS_SANDBOX":                        dir,
		"MESOS_SLAVE_ID":                       a.m.info.ID.Value,
		"MESOS_SLAVE_PID":                      "slave(1)@" + endpoint,
	})
	if r.Framework.Checkpoint != nil && *r.Framework.Checkpoint {
		env["MESOS_CHECKPOINT"] = "1"
		env["MESOS_RECOVERY_TIMEOUT"] = formatDuration(a.config.RecoveryTimeout)
		env["MESOS_SUBSCRIPTION_BACKOFF_MAX"] = formatDuration(a.config.ReregistrationTimeout)
	}
	if a.server.Socket != "" {
		env["MESOS_DOMAIN_SOCKET"] = a.server.Socket
	}
	if a.config.Token != "" {
		env["MESOS_EXECUTOR_AUTHENTICATION_TOKEN"] = a.token(r.Container)
	}
	if command.Environment != nil {
		for _, v := range command.Environment.Variables {
			env[v.Name] = v.GetValue()
		}
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(env)) {
		list = append(list, name+"="+env[name])
	}
	return list
}

// fetch copies a local file into the run directory. A file named like a tar archive is also
// extracted there, unless the URI disables that. Other archives are only copied.
func fetch(dir string, uri mesos.CommandInfo_URI) error {
	path := strings.TrimPrefix(uri.Value, "file://")
	if !filepath.IsAbs(path) {
		return errors.New("this agent fetches only local files")
	}
	src, err := os.Open(path)
	if err != nil {
		return err
	}
	defer src.Close()
	name, mode := filepath.Base(path), os.FileMode(0o644)
	if uri.OutputFile != nil {
		name = *uri.OutputFile
	}
	if uri.Executable != nil && *uri.Executable {
		mode = 0o755
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	dst, err := root.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	if err = errors.Join(err, dst.Close()); err != nil || !uri.GetExtract() || !tarPattern.MatchString(path) {
		return err
	}
	if output, err := exec.Command("tar", "-C", dir, "-xf", path).CombinedOutput(); err != nil {
		return fmt.Errorf("extract the archive: %w: %s", err, bytes.TrimSpace(output))
	}
	return nil
}

var tarPattern = regexp.MustCompile(`\.(tar|tgz|tbz2|txz|tar\.(gz|bz2|xz))$`)
