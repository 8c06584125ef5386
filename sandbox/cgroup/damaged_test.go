package cgroup

import (
	"os"
	"path"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Whatever a payload does to its leaf, or leaves in it, the next run can be started and killed, and
// nothing remains.
func TestMakeRepairsDamagedLeaf(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	for _, c := range []struct {
		name   string
		v1     bool // possible on v1
		usable bool // the cgroup remains usable
		damage func(t *testing.T, dir string)
	}{
		{"killed", false, true, func(t *testing.T, dir string) { mustWrite(t, dir+"/cgroup.kill", "1") }},
		{"child cgroups", true, true, func(t *testing.T, dir string) { mkdirs(t, dir+"/a/b/c") }},
		{"child cgroups forbidden", false, true, func(t *testing.T, dir string) {
			mustWrite(t, dir+"/cgroup.max.depth", "0")
			mustWrite(t, dir+"/cgroup.max.descendants", "0")
		}},
		{"threads below", false, true, func(t *testing.T, dir string) {
			mkdirs(t, dir+"/a/b")
			mustWrite(t, dir+"/a/cgroup.type", "threaded")
			mustWrite(t, dir+"/a/b/cgroup.type", "threaded")
		}},
		{"threads", false, false, func(t *testing.T, dir string) {
			if controllers, err := readFields(path.Dir(dir) + "/cgroup.subtree_control"); err != nil || len(controllers) > 0 {
				t.Skip(needs.Prefix + "a parent cgroup without enabled controllers")
			}
			mustWrite(t, dir+"/cgroup.type", "threaded")
		}},
		{"frozen", false, false, func(t *testing.T, dir string) { mustWrite(t, dir+"/cgroup.freeze", "1") }},
		{"frozen below", false, true, func(t *testing.T, dir string) {
			mkdirs(t, dir+"/a")
			mustWrite(t, dir+"/a/cgroup.freeze", "1")
		}},
		{"frozen on v1", true, false, func(t *testing.T, dir string) {
			if !exists(dir + "/freezer.state") {
				needs.FullCheck(t) // make ci has no lane with only v1
				t.Skip(needs.Prefix + "a v1 freezer")
			}
			mustWrite(t, dir+"/freezer.state", "FROZEN")
		}},
		{"controllers below", false, false, func(t *testing.T, dir string) {
			controllers, err := readFields(dir + "/cgroup.controllers")
			if err != nil || len(controllers) == 0 {
				t.Skip(needs.Prefix + "v2 controllers")
			}
			mkdirs(t, dir+"/a")
			mustWrite(t, dir+"/cgroup.subtree_control", "+memory +pids")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr := newTestTree(t)
			g := tr.Process("web")
			if usable, err := g.CanStart(); usable || err != nil {
				t.Errorf("missing cgroup: CanStart = %v, %v, want false", usable, err)
			}
			for range 2 {
				if err := g.Create(); err != nil {
					t.Fatal(err)
				}
				if usable, err := g.CanStart(); !usable || err != nil {
					t.Errorf("new cgroup: CanStart = %v, %v, want true", usable, err)
				}
				dir := g.existingDirs()[0]
				if g.unified() == "" {
					if !c.v1 {
						t.Skip(needs.Prefix + "cgroup v2")
					}
					if at := g.v1("freezer"); at != "" {
						dir = at
					}
				}
				c.damage(t, dir)
				if usable, err := g.CanStart(); usable != c.usable || err != nil {
					t.Errorf("modified cgroup: CanStart = %v, %v", usable, err)
				}
			}
			if err := g.Create(); err != nil {
				t.Fatal(err)
			}
			s := startPayload(t, g, "sleep")
			if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			s.waitKilled(t)
		})
	}
}

// A payload that is still running in a leaf that it has modified is killed with everything that
// it has started, and all cgroups are removed.
func TestKillDamagedLeaf(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	tr := newTestTree(t)
	g := tr.Process("web")
	if g.unified() == "" {
		t.Skip(needs.Prefix + "cgroup v2")
	}
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "sleep")
	mkdirs(t, g.unified()+"/a/b")
	mkdirs(t, g.unified()+"/threads")
	mustWrite(t, g.unified()+"/threads/cgroup.type", "threaded")
	mustWrite(t, g.unified()+"/threads/cgroup.threads", strconv.Itoa(s.Process.Pid))
	mustWrite(t, g.unified()+"/cgroup.freeze", "1")
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
	if err := g.Remove(timeoutContext(t, time.Minute)); err != nil || g.Exists() {
		t.Errorf("the cgroup was not removed: %v", err)
	}
}

// A process that has threads in the leaf but is listed in an ancestor is killed with the leaf.
func TestKillThreads(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	if controllers, err := readFields(path.Dir(g.unified()) + "/cgroup.subtree_control"); g.unified() == "" || err != nil || len(controllers) > 0 {
		t.Skip(needs.Prefix + "a unified hierarchy without enabled controllers")
	}
	mustWrite(t, g.unified()+"/cgroup.type", "threaded")
	s := startPayload(t, tr.Task(), "sleep")
	mustWrite(t, g.unified()+"/cgroup.threads", strconv.Itoa(s.Process.Pid))
	if err := g.Kill(timeoutContext(t, 10*time.Second)); err != nil {
		t.Error(err)
	}
	if err := tr.Task().Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Error(err)
	}
	s.waitKilled(t)
}

func mustWrite(t *testing.T, file, value string) {
	t.Helper()
	if err := writeFile(file, value); err != nil {
		t.Fatal(err)
	}
}

func mkdirs(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
}
