package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/needs"
)

// kernelTests are the tests that run in guests, because they need another kernel than
// the machine's or other control groups. Everything is five to twenty times as slow
// under emulation. So tests that measure time are left out, and from the larger
// packages only some tests are selected by name. What a view tests at the machine's
// own speed (views.go) is repeated here only if it is about limits.
var kernelTests = []struct {
	packages string // in the notation of go list
	run      string // in the notation of go test; empty: all
}{
	{packages: "./sandbox/cgroup/..."},
	{packages: "./sandbox/disk", run: "Limit|WhoIsNotStopped|Look|Release|AskedByDevice|Rename"},
	{packages: "./internal/launch", run: "^Test(RemoveReleases|RemoveGroupsFromWithin)"},
	{packages: "./healthcheck/command", run: "^Test(CommandsThatEat|Place|GrandchildHolds)"},
	{packages: "./supervisor", run: "^Test(Quota|Groups($|OfChecks|Pids|OutOf|Resize|Limits|OfTheRoot|OfAUser|Tight|MoveNo|OfADetached|Refuse|Damaged)|Undead($|OfA)|Isolation($|Under|OutOf))"},
	{packages: "./supervisor/shim", run: "^TestGroup"},
	{packages: "./test", run: "^Test(Systemd|FieldsOfDevices)"},
	{packages: "./test/chaos", run: "^TestLimitsWithoutSupervisor$"},
	{packages: "./test/mesos", run: "^Test(LaunchAndKill|Systemd)"},
	{packages: "./test/needs", run: "^Test(Kernel|Systemd)"},
}

// These are lanes that a hybrid machine runs only if they are named: there the root lane
// and view-v1 have all their tests, at the machine's own speed.
var ownOfHybrid = []string{"v1", "hybrid"}

// guests are the lanes in guests, with the options of test/vm for each. The field only
// selects some of the tests that run in guests by name; empty means all.
var guests = []struct {
	lane string
	vm   []string
	only string
}{
	{"v2", []string{"-c", "v2", "-quota"}, ""},
	// With two emulated CPUs the v1 guest sometimes hangs, about one time in ten; then
	// it is booted again. With one CPU TestGroupsTight takes too long.
	{"v1", []string{"-c", "v1"}, some},
	{"hybrid", []string{"-c", "hybrid"}, some},
	{"user-v2", []string{"-c", "v2", "-delegate", "-user", "nobody"}, some},
	{"systemd", []string{"-systemd"}, "^TestSystemd"},
	{"user-systemd", []string{"-systemd", "-delegate", "-user", "nobody"}, "^TestSystemd"},
}

// some selects the most informative tests, for guests in which most of what the others test
// is the same.
const some = "^Test(GroupsOfAUser|Kill|LaunchAndKill|Freeze|Limit|OOM|Make|Names|Kernel|Groups$|GroupsOutlive|GroupsPids|GroupsOutOfMemory$|GroupsOfTheRoot|GroupsTight|GroupsOfChecks|CommandsThatEat|Undead$)"

// binary is a compiled test package. A guest gets a list of them.
type binary struct {
	Package string
	Dir     string // the working directory of its tests
	Path    string
	Run     string
}

// These files are in the guest's directory together with the binaries.
const (
	listFile = "binaries.json"
	convert  = "test2json"
	runner   = "lanes"
)

// These limits apply to a whole guest and to each package in it: three times what the
// slowest needs while the tests outside are running. If a package hangs, its own limit
// ends it, and go test shows where.
const (
	guestWithin   = "20m"
	packageWithin = "10m"
)

// guestSilence is how long a guest may print nothing: one that hangs prints nothing
// any more, and the longest test takes a minute.
const guestSilence = 3 * time.Minute

// guestLanes returns the wanted lanes in guests and compiles what they run. If guests
// cannot be booted it returns no lanes and the reason, or with DEWAR_TEST_STRICT=1 an
// error.
func guestLanes(place, bin, tree string, o options) (lanes []*lane, reason, err error) {
	guestPlace := filepath.Join(place, "guests")
	vm := filepath.Join(bin, "test", "vm")
	own := filepath.Join(guestPlace, "vm") // processes started from bin would count as left over by the tests outside
	within := packageWithin
	if o.guest != guestWithin {
		within = o.timeout
	}
	host, err := cgroup.Look()
	if err != nil {
		return nil, nil, err
	}
	for _, g := range guests {
		if !o.wants(g.lane) || len(o.lanes) == 0 && host.Mode == cgroup.Hybrid && slices.Contains(ownOfHybrid, g.lane) {
			continue
		}
		argv := append(ahead(), append([]string{own, "-timeout", o.guest}, g.vm...)...)
		lanes = append(lanes, &lane{
			name: g.lane, who: "vm " + strings.Join(g.vm, " "), tree: tree,
			env:  []string{"DEWAR_BIN=" + bin, "DEWAR_LANE=" + g.lane, "DEWAR_SOAK_WHERE=guest " + g.lane},
			argv: append(argv, "--", filepath.Join(guestPlace, runner), inGuest, guestPlace, within), only: g.only, silence: guestSilence, beside: true,
		})
	}
	if len(lanes) == 0 {
		return nil, nil, nil
	}
	if out, err := exec.Command(vm, "-fetch", "-systemd").CombinedOutput(); err != nil {
		reason := fmt.Errorf("vm -fetch: %w: %s", err, strings.TrimSpace(string(out)))
		if needs.Strict() {
			return nil, nil, reason
		}
		return nil, reason, nil
	}
	count, err := fillGuestPlace(guestPlace, tree, o)
	if err != nil || count == 0 {
		return nil, nil, err
	}
	return lanes, nil, copyFile(vm, own)
}

// ahead returns a command prefix that gives a guest priority over the other lanes,
// because emulation is slow enough.
func ahead() []string {
	if os.Geteuid() != 0 {
		return nil
	}
	return []string{"nice", "-n", "-5"}
}

// fillGuestPlace compiles what guests run and returns the number of packages.
func fillGuestPlace(place, tree string, o options) (int, error) {
	if err := os.Mkdir(place, 0o755); err != nil {
		return 0, err
	}
	list, err := o.kernelBinaries(place, tree)
	if err != nil {
		return 0, err
	}
	for _, b := range list {
		if _, err := goTool(tree, "test", "-c", "-o", b.Path, b.Package); err != nil {
			return 0, err
		}
	}
	if _, err := goTool(tree, "build", "-o", filepath.Join(place, convert), "cmd/test2json"); err != nil {
		return 0, err
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	if err := copyFile(self, filepath.Join(place, runner)); err != nil {
		return 0, err
	}
	text, err := json.Marshal(list)
	if err != nil {
		return 0, err
	}
	return len(list), os.WriteFile(filepath.Join(place, listFile), text, 0o644)
}

// kernelBinaries returns those packages of kernelTests that were requested.
func (o options) kernelBinaries(place, tree string) ([]binary, error) {
	asked, err := goTool(tree, append([]string{"list", "-f", tested}, o.packages...)...)
	if err != nil {
		return nil, err
	}
	var list []binary
	for _, k := range kernelTests {
		found, err := goTool(tree, "list", "-f", tested, k.packages)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(found) {
			name, dir, ok := strings.Cut(strings.TrimSpace(line), "\t")
			if !ok || !strings.Contains(asked, line) {
				continue
			}
			list = append(list, binary{name, dir, filepath.Join(place, strings.ReplaceAll(name, "/", "_")+".test"), k.run})
		}
	}
	return list, nil
}

// goTool runs the go command for programs that run in a guest: without the race
// detector, which is too slow there, and otherwise with the same settings as in the
// user lane, so that no package is compiled twice.
func goTool(tree string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = tree
	out, err := cmd.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			out = append(out, exit.Stderr...)
		}
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}
