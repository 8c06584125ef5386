package taskinfo

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// readContainer maps a ContainerInfo to the task's isolation settings. An empty ContainerInfo
// changes nothing.
func (r *reader) readContainer() error {
	c := r.info.Container
	if c == nil {
		return nil
	}
	if err := checkSupported(c); err != nil {
		return err
	}
	t := &r.req.Launch.Task
	if err := applyRlimits(t, c.RlimitInfo); err != nil {
		return err
	}
	isolation := task.DefaultIsolation()
	isolation.Seccomp = task.SeccompNone // Mesos has none, unless the agent is configured otherwise
	plain := isolation
	if name := c.GetHostname(); name != "" {
		isolation.UTS, isolation.Hostname = task.Private, name
	}
	if err := applyLinuxInfo(&isolation, c.LinuxInfo); err != nil {
		return err
	}
	for _, v := range c.Volumes {
		volume, err := r.convertVolume(&v)
		if err != nil {
			return err
		}
		isolation.Volumes = append(isolation.Volumes, volume)
	}
	switch {
	case sameIsolation(&isolation, &plain):
	case t.Isolation != nil:
		return errors.New("both the container and the task in data specify isolation; specify it only in the task")
	default:
		t.Isolation = &isolation
	}
	return nil
}

func sameIsolation(a, b *task.Isolation) bool {
	return a.UTS == b.UTS && a.PID == b.PID && a.IPC == b.IPC && a.Shm == b.Shm && a.Hostname == b.Hostname &&
		len(a.Volumes) == len(b.Volumes) && a.Capabilities == nil == (b.Capabilities == nil)
}

// checkSupported returns an error if the container has unsupported settings.
func checkSupported(c *mesos.ContainerInfo) error {
	switch {
	case c.GetType() == mesos.ContainerInfo_DOCKER || c.Docker != nil:
		return errors.New("containers of type DOCKER are not supported; use a built-in Mesos executor, or set image on a task in data")
	case c.GetMesos().GetImage() != nil:
		return errors.New("agents provide images only to executors; move the image to the executor's container, or set image on a task in data")
	case c.TTYInfo != nil:
		return errors.New("terminals are not supported; remove tty_info")
	}
	for _, n := range c.NetworkInfos {
		if n.GetName() != "" || len(n.PortMappings) > 0 || slices.ContainsFunc(n.IPAddresses, func(a mesos.NetworkInfo_IPAddress) bool { return a.GetIPAddress() != "" }) {
			return errors.New("agents provide networks only to executors; move network_infos to the executor's container")
		}
	}
	return nil
}

func applyRlimits(t *task.Task, info *mesos.RLimitInfo) error {
	for _, l := range info.GetRlimits() {
		name := strings.ToLower(strings.TrimPrefix(l.Type.String(), "RLMT_"))
		if task.UnknownRlimitMessage(name) != "" {
			return fmt.Errorf("invalid rlimit_info: unknown type %d", l.Type)
		}
		if (l.Soft == nil) != (l.Hard == nil) {
			return fmt.Errorf("invalid rlimit_info for %s: set both soft and hard, or neither for no limit", name)
		}
		limit := task.Rlimit{Soft: task.Unlimited, Hard: task.Unlimited}
		if l.Soft != nil {
			limit = task.Rlimit{Soft: *l.Soft, Hard: *l.Hard}
		}
		if t.Rlimits == nil {
			t.Rlimits = map[string]task.Rlimit{}
		}
		t.Rlimits[name] = limit
	}
	return nil
}

func applyLinuxInfo(isolation *task.Isolation, l *mesos.LinuxInfo) error {
	if l == nil {
		return nil
	}
	if l.SharePIDNamespace != nil && !*l.SharePIDNamespace {
		isolation.PID = task.Private
	}
	if l.GetIPCMode() == mesos.LinuxInfo_PRIVATE {
		isolation.IPC, isolation.Shm = task.Private, task.Private
	}
	if l.SHMSize != nil {
		return errors.New("shm_size is not supported, because /dev/shm counts toward the task's memory limit; remove it")
	}
	if l.GetSeccomp().GetProfileName() != "" {
		return errors.New("agents apply seccomp profiles only to executors; move the profile to the executor's container, or set seccomp: default on a task in data")
	}
	var sets [][]string
	for _, info := range []*mesos.CapabilityInfo{l.EffectiveCapabilities, l.BoundingCapabilities, l.CapabilityInfo} {
		if info != nil {
			sets = append(sets, capabilityNames(info))
		}
	}
	for _, set := range sets {
		if !slices.Equal(set, sets[0]) {
			return errors.New("effective and bounding capabilities must be the same")
		}
		isolation.Capabilities = set
	}
	return nil
}

func capabilityNames(info *mesos.CapabilityInfo) []string {
	names := []string{}
	for _, c := range info.Capabilities {
		names = append(names, "CAP_"+c.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// convertVolume converts a volume: a host file or directory that the task sees at another path.
// A relative container_path is created in the sandbox.
func (r *reader) convertVolume(v *mesos.Volume) (task.Volume, error) {
	source := v.GetHostPath()
	if s := v.Source; s != nil && s.Type == mesos.Volume_Source_HOST_PATH && s.HostPath != nil {
		if s.HostPath.MountPropagation != nil {
			return task.Volume{}, fmt.Errorf("volume %s: mount_propagation is not supported; remove it", task.Quote(v.ContainerPath))
		}
		source = s.HostPath.Path
	} else if s != nil || v.Image != nil {
		source = ""
	}
	if !path.IsAbs(source) {
		return task.Volume{}, fmt.Errorf("volume %s: only host paths are supported; specify an absolute host_path", task.Quote(v.ContainerPath))
	}
	target := v.ContainerPath
	if !path.IsAbs(target) {
		sandbox := r.host.Dir.Sandbox()
		if target = path.Join(sandbox, target); !strings.HasPrefix(target, sandbox+"/") {
			return task.Volume{}, fmt.Errorf("volume %s is outside the sandbox; container_path must be absolute or must not contain \"..\"", task.Quote(v.ContainerPath))
		}
	}
	return task.Volume{Source: path.Clean(source), Target: path.Clean(target), ReadOnly: v.GetMode() == mesos.RO}, nil
}
