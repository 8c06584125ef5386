package cgroup

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Group is one control group: in each hierarchy, the directory at the same path below the task's
// group. It is a value; its methods read and write the kernel's files. A group that does not exist
// counts as empty.
type Group struct {
	tree *Tree
	path string // below the task's group
}

// String returns the group's name for messages, such as task/p-web.
func (g Group) String() string { return path.Join(path.Base(g.tree.hierarchies()[0]), g.path) }

// unified returns the group's directory in the unified hierarchy, or "" if there is no such
// hierarchy.
func (g Group) unified() string {
	if g.tree.place.Unified == "" {
		return ""
	}
	return path.Join(g.tree.place.Unified, g.path)
}

// v1 returns the group's directory in the v1 hierarchy of a controller, or "".
func (g Group) v1(controller string) string {
	dir, ok := g.tree.place.V1[controller]
	if !ok {
		return ""
	}
	return path.Join(dir, g.path)
}

// made returns the group's directories that exist, the unified one first.
func (g Group) made() (dirs []string) {
	for _, dir := range g.tree.hierarchies() {
		if at := path.Join(dir, g.path); exists(at) {
			dirs = append(dirs, at)
		}
	}
	return dirs
}

// Exists says whether the group exists in any hierarchy.
func (g Group) Exists() bool { return len(g.made()) > 0 }

// Entry returns what is needed to start a process in the group: the v2 directory to clone it into
// ("" if there is none), and the cgroup.procs files of v1 into which the exec step writes "0", in
// this order. Only hierarchies in which the task is limited, measured or killed are included. Call
// Entry again after Limit, which may add some.
//
// Where a hierarchy does not have this group, but has one above it within task/ or checks/, the
// process enters that one: limits are hierarchical.
func (g Group) Entry() (unified string, v1 []string) {
	for _, dir := range g.tree.hierarchies() {
		at := g.nearest(dir)
		switch {
		case at == "":
		case dir == g.tree.place.Unified:
			unified = at
		default:
			v1 = append(v1, at+"/cgroup.procs")
		}
	}
	return unified, v1
}

// nearest returns the group's directory in a hierarchy, or that of the nearest existing group above
// it, up to task/ or checks/.
func (g Group) nearest(hierarchy string) string {
	for below := g.path; below != "." && below != ""; below = path.Dir(below) {
		if at := path.Join(hierarchy, below); exists(at) {
			return at
		}
	}
	return ""
}

// Procs returns all processes in the group and below, each once, in ascending order. Zombies are
// not included, except that v1 before 5.2 lists one whose other threads live. Pid 0 is a process of
// another pid namespace.
func (g Group) Procs() ([]int, error) {
	var all []int
	for _, dir := range g.made() {
		var err error
		if all, err = procs(all, dir); err != nil {
			return nil, err
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// procs appends the processes in a directory and below it. Directories that are removed meanwhile
// count as empty.
func procs(to []int, dir string) ([]int, error) {
	err := walk(dir, func(at string) error {
		err := withFile(at+"/cgroup.procs", func(b []byte) { to = pids(to, b) })
		// The processes of a threaded group are listed in its domain: a group above, but still
		// below ours.
		if unsupported(err) || gone(err) {
			return nil
		}
		return err
	})
	return to, err
}

// walk calls each for a directory and all groups below it, children first.
func walk(dir string, each func(string) error) error {
	var st unix.Stat_t
	if err := unix.Stat(dir, &st); err != nil {
		if gone(err) {
			return nil
		}
		return fmt.Errorf("look at group %s: %w", dir, err)
	}
	if st.Nlink != 2 { // a group without children has two links; 1 is a file system that does not count
		entries, err := os.ReadDir(dir)
		if err != nil && !gone(err) {
			return fmt.Errorf("list the groups below %s: %w", dir, reason(err))
		}
		for _, entry := range entries {
			if !entry.IsDir() {
				continue
			}
			if err := walk(path.Join(dir, entry.Name()), each); err != nil {
				return err
			}
		}
	}
	return each(dir)
}

// Populated says whether the group or one below it has a live process, in any hierarchy.
func (g Group) Populated() (bool, error) {
	if dir := g.unified(); dir != "" {
		text, err := events(dir)
		if err != nil && !gone(err) {
			return false, err
		}
		if text.populated {
			return true, nil
		}
	}
	left, err := g.v1Procs()
	return len(left) > 0, err
}

// v1Procs returns the processes in the group's v1 hierarchies. Where the unified hierarchy contains
// the task, these include processes that have left the group there, which root may do.
func (g Group) v1Procs() (left []int, err error) {
	for _, dir := range g.made() {
		if dir == g.unified() {
			continue
		}
		if left, err = procs(left, dir); err != nil {
			return nil, err
		}
	}
	slices.Sort(left)
	return slices.Compact(left), nil
}

// someOrphans returns the orphans of the first hierarchy that has any: normally v1's freezer. Reading
// one hierarchy is faster than reading all.
func (g Group) someOrphans() (left []int, err error) {
	for _, dir := range g.made() {
		if dir == g.unified() {
			continue
		}
		if left, err = procs(nil, dir); err != nil || len(left) > 0 {
			return left, err
		}
	}
	return nil, nil
}

// state is the content of cgroup.events: populated since 4.5, frozen since 5.2.
type state struct{ populated, frozen bool }

func events(dir string) (s state, err error) {
	err = withFile(dir+"/cgroup.events", func(b []byte) { s = parseEvents(b) })
	return s, err
}

func parseEvents(b []byte) state {
	return state{populated: flat(b, "populated") == 1, frozen: flat(b, "frozen") == 1}
}

// list joins the descriptions of the first twenty processes.
func list(pids []int, say func(int) string) string {
	var b strings.Builder
	for i, pid := range pids {
		if i == most {
			fmt.Fprintf(&b, " and %d more", len(pids)-most)
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(say(pid))
	}
	return b.String()
}

// most is the number of processes that an error names.
const most = 20
