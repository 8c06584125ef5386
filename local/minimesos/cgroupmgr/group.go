package cgroupmgr

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/containerd/cgroups/v3/cgroup1"
	"github.com/containerd/cgroups/v3/cgroup2"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
)

// Group holds the absolute directories of a cgroup, which need not exist. The zero Group
// stands for no cgroup, and creating, killing or removing it does nothing.
type Group struct {
	Unified string            `json:"unified,omitempty"`
	V1      map[string]string `json:"v1,omitempty"` // by controller
}

// IsZero reports whether g stands for no cgroup.
func (g Group) IsZero() bool { return g.Unified == "" && len(g.V1) == 0 }

// Child returns the child cgroup with the given name.
func (g Group) Child(name string) Group {
	if g.Unified != "" {
		g.Unified = filepath.Join(g.Unified, name)
	}
	g.V1 = maps.Clone(g.V1)
	for controller, dir := range g.V1 {
		g.V1[controller] = filepath.Join(dir, name)
	}
	return g
}

// Limits are the resource limits of a cgroup. Zero means no limit.
type Limits struct {
	CPUs   float64 // relative weight, in cores
	Quota  float64 // upper bound, in cores; requires CPUs
	Memory int64   // bytes
	NoSwap bool    // requires Memory
}

// quotaPeriod is the kernel's default period of a CPU quota, in microseconds.
const quotaPeriod = 100_000

// Create creates the cgroup, or reuses an existing one, and sets the limits for which it has
// controllers. In the unified hierarchy it first enables the parent's controllers, which
// requires that the parent has no processes.
func (g Group) Create(limits Limits) error {
	if len(g.V1) > 0 {
		if _, err := cgroup1.New(g.v1Path, limits.v1(), cgroup1.WithHierarchy(g.v1Subsystems)); err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
	}
	if g.Unified != "" {
		if err := createV2(g.Unified, limits); err != nil {
			return fmt.Errorf("create cgroup %s: %w", g.Unified, err)
		}
	}
	return nil
}

func (l Limits) v1() *specs.LinuxResources {
	var r specs.LinuxResources
	if l.CPUs > 0 {
		r.CPU = &specs.LinuxCPU{Shares: new(uint64(min(max(l.CPUs*1024, 2), 262144)))}
		if l.Quota > 0 {
			r.CPU.Quota = new(int64(l.Quota * quotaPeriod))
		}
	}
	if l.Memory > 0 {
		r.Memory = &specs.LinuxMemory{Limit: &l.Memory}
		if l.NoSwap {
			r.Memory.Swappiness = new(uint64(0))
		}
	}
	return &r
}

// v2 returns the limits that the given controllers can enforce.
func (l Limits) v2(controllers []string) *cgroup2.Resources {
	var r cgroup2.Resources
	if l.CPUs > 0 && slices.Contains(controllers, "cpu") {
		r.CPU = &cgroup2.CPU{Weight: new(uint64(min(max(l.CPUs*100, 1), 10000)))}
		if l.Quota > 0 {
			r.CPU.Max = cgroup2.NewCPUMax(new(int64(l.Quota*quotaPeriod)), new(uint64(quotaPeriod)))
		}
	}
	if l.Memory > 0 && slices.Contains(controllers, "memory") {
		r.Memory = &cgroup2.Memory{Max: &l.Memory}
		if l.NoSwap {
			r.Memory.Swap = new(int64(0))
		}
	}
	return &r
}

// v1Subsystems returns the supported controllers of the cgroup, for use with v1Path.
func (g Group) v1Subsystems() ([]cgroup1.Subsystem, error) {
	all := []cgroup1.Subsystem{cgroup1.NewFreezer("/"), cgroup1.NewCpuacct("/"), cgroup1.NewCpu("/"), cgroup1.NewMemory("/"), cgroup1.NewPids("/")}
	return slices.DeleteFunc(all, func(s cgroup1.Subsystem) bool { return g.V1[string(s.Name())] == "" }), nil
}

// V1Dirs returns the v1 directories that Create creates. There are at most five.
func (g Group) V1Dirs() (dirs []string) {
	subsystems, _ := g.v1Subsystems() // it cannot fail
	for _, s := range subsystems {
		dirs = append(dirs, g.V1[string(s.Name())])
	}
	return dirs
}

// v1Path returns the cgroup's path relative to /<controller>, where the subsystems of
// v1Subsystems expect their hierarchy. A hierarchy can be mounted under any name.
func (g Group) v1Path(controller cgroup1.Name) (string, error) {
	return filepath.Rel("/"+string(controller), g.V1[string(controller)])
}

// loadV1 returns cgroup1.ErrCgroupDeleted if the cgroup exists in no v1 hierarchy.
func (g Group) loadV1() (cgroup1.Cgroup, error) {
	return cgroup1.Load(g.v1Path, cgroup1.WithHierarchy(g.v1Subsystems))
}

// v2Controllers lists the controllers that a cgroup passes on to its children.
var v2Controllers = []string{"cpu", "memory", "pids", "io"}

func loadV2(dir string) (*cgroup2.Manager, error) {
	return cgroup2.Load("/"+filepath.Base(dir), cgroup2.WithMountpoint(filepath.Dir(dir)))
}

func createV2(dir string, limits Limits) error {
	m, err := cgroup2.NewManager(filepath.Dir(dir), "/"+filepath.Base(dir), &cgroup2.Resources{})
	if err != nil {
		return err
	}
	if err := toggleControllers(m, cgroup2.Enable); err != nil {
		return err
	}
	controllers, err := m.Controllers()
	if err != nil {
		return err
	}
	return m.Update(limits.v2(controllers))
}

// toggleControllers enables or disables the available v2Controllers in the parent of m.
func toggleControllers(m *cgroup2.Manager, toggle cgroup2.ControllerToggle) error {
	available, err := m.RootControllers()
	if err != nil {
		return err
	}
	for _, controller := range v2Controllers {
		if !slices.Contains(available, controller) {
			continue
		}
		// A kernel with real-time group scheduling rejects cpu while a real-time process exists.
		if err := m.ToggleControllers([]string{controller}, toggle); err != nil && !errors.Is(err, unix.EINVAL) {
			return err
		}
	}
	return nil
}
