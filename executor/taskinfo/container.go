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

// container applies a ContainerInfo, as far as the isolation of a task allows it. A ContainerInfo
// without any settings changes nothing.
func (r *reader) container() error {
	c := r.info.Container
	if c == nil {
		return nil
	}
	if err := refused(c); err != nil {
		return err
	}
	t := &r.o.Launch.Task
	if err := rlimits(t, c.RlimitInfo); err != nil {
		return err
	}
	isolation := task.DefaultIsolation()
	isolation.Seccomp = task.SeccompNone // Mesos has none, unless the agent is configured otherwise
	plain := isolation
	if name := c.GetHostname(); name != "" {
		isolation.UTS, isolation.Hostname = task.Private, name
	}
	if err := linux(&isolation, c.LinuxInfo); err != nil {
		return err
	}
	for _, v := range c.Volumes {
		volume, err := r.volume(&v)
		if err != nil {
			return err
		}
		isolation.Volumes = append(isolation.Volumes, volume)
	}
	switch {
	case equal(&isolation, &plain):
	case t.Isolation != nil:
		return errors.New("its container and the task in its data both say what it is to be isolated from: put all of that into the task")
	default:
		t.Isolation = &isolation
	}
	return nil
}

func equal(a, b *task.Isolation) bool {
	return a.UTS == b.UTS && a.PID == b.PID && a.IPC == b.IPC && a.Shm == b.Shm && a.Hostname == b.Hostname &&
		len(a.Volumes) == len(b.Volumes) && a.Capabilities == nil == (b.Capabilities == nil)
}

// refused returns an error for the settings of a container that are not supported.
func refused(c *mesos.ContainerInfo) error {
	switch {
	case c.GetType() == mesos.ContainerInfo_DOCKER || c.Docker != nil:
		return errors.New("it wants a Docker container, and Dewar does not use Docker: give it an executor of Mesos' own, or name the image as image of a task in data")
	case c.GetMesos().GetImage() != nil:
		return errors.New("it wants an image, which agents provide to executors alone: put it into the executor's container, or name it as image of a task in data")
	case c.TTYInfo != nil:
		return errors.New("it wants a terminal, and tasks have none: take tty_info away")
	}
	for _, n := range c.NetworkInfos {
		if n.GetName() != "" || len(n.PortMappings) > 0 || slices.ContainsFunc(n.IPAddresses, func(a mesos.NetworkInfo_IPAddress) bool { return a.GetIPAddress() != "" }) {
			return errors.New("it wants a network of its own, which agents give to executors alone: put network_infos into the executor's container")
		}
	}
	return nil
}

func rlimits(t *task.Task, info *mesos.RLimitInfo) error {
	for _, l := range info.GetRlimits() {
		name := strings.ToLower(strings.TrimPrefix(l.Type.String(), "RLMT_"))
		if task.NoRlimit(name) != "" {
			return fmt.Errorf("its rlimit_info has a limit of an unknown type, %d", l.Type)
		}
		if (l.Soft == nil) != (l.Hard == nil) {
			return fmt.Errorf("its rlimit_info has one bound of %s: give both, or none for no limit", name)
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

func linux(isolation *task.Isolation, l *mesos.LinuxInfo) error {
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
		return errors.New("it wants a size for /dev/shm, whose pages count as the task's memory instead: take shm_size away")
	}
	if l.GetSeccomp().GetProfileName() != "" {
		return errors.New("it names a seccomp profile, which is the agent's: put it into the executor's container, or say seccomp: default in a task in data")
	}
	var sets [][]string
	for _, info := range []*mesos.CapabilityInfo{l.EffectiveCapabilities, l.BoundingCapabilities, l.CapabilityInfo} {
		if info != nil {
			sets = append(sets, capabilities(info))
		}
	}
	for _, set := range sets {
		if !slices.Equal(set, sets[0]) {
			return errors.New("its effective and bounding capabilities differ, and there is one set here: make them the same")
		}
		isolation.Capabilities = set
	}
	return nil
}

func capabilities(info *mesos.CapabilityInfo) []string {
	names := []string{}
	for _, c := range info.Capabilities {
		names = append(names, "CAP_"+c.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// volume converts a volume: a file or directory of the machine that the task sees at another path.
func (r *reader) volume(v *mesos.Volume) (task.Volume, error) {
	source := v.GetHostPath()
	if s := v.Source; s != nil && s.Type == mesos.Volume_Source_HOST_PATH && s.HostPath != nil {
		if s.HostPath.MountPropagation != nil {
			return task.Volume{}, fmt.Errorf("its volume %s wants its mounts passed on, and they are not: take mount_propagation away", task.Quote(v.ContainerPath))
		}
		source = s.HostPath.Path
	} else if s != nil || v.Image != nil {
		source = ""
	}
	if !path.IsAbs(source) {
		return task.Volume{}, fmt.Errorf("its volume %s does not come from a path of the machine, and no others can be had here: give it an absolute host_path", task.Quote(v.ContainerPath))
	}
	target := v.ContainerPath
	if !path.IsAbs(target) {
		box := r.at.Dir.Sandbox()
		if target = path.Join(box, target); !strings.HasPrefix(target, box+"/") {
			return task.Volume{}, fmt.Errorf("its volume %s is to be outside of the sandbox: give it a container_path without .., or an absolute one", task.Quote(v.ContainerPath))
		}
	}
	return task.Volume{Source: path.Clean(source), Target: path.Clean(target), ReadOnly: v.GetMode() == mesos.RO}, nil
}
