package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
)

// guest describes a lane that runs in a guest of test/cmd/vm.
type guest struct {
	lane    string
	vmFlags []string
	belongs selector

	// onHybrid, if set, replaces belongs on a hybrid host unless the lane was requested, because the
	// root lane and view-v1 run the other tests there at native speed.
	onHybrid selector
}

var guests = []guest{
	{lane: "v2", vmFlags: []string{"-c", "v2", "-quota"}, belongs: repeatedIn(needs.InV2Guest)},
	{lane: "v1", vmFlags: []string{"-c", "v1", "-quota"}, belongs: repeatedIn(needs.InOtherGuests | needs.InV1Guest), onHybrid: repeatedIn(needs.InV1Guest)},
	{lane: "hybrid", vmFlags: []string{"-c", "hybrid"}, belongs: repeatedIn(needs.InOtherGuests), onHybrid: func(testDecl) bool { return false }},
	{lane: "user-v2", vmFlags: []string{"-c", "v2", "-delegate", "-user", "nobody"}, belongs: repeatedIn(needs.InOtherGuests)},
	{lane: "systemd", vmFlags: []string{"-systemd"}, belongs: needsSystemd},
	{lane: "user-systemd", vmFlags: []string{"-systemd", "-delegate", "-user", "nobody"}, belongs: needsSystemd},
}

// testBinary is a compiled test package. Each guest gets a list of them.
type testBinary struct {
	Package string
	Dir     string // the working directory of its tests
	Path    string
	Run     string // pattern for -test.run
}

// These programs are in the guests' directory, next to the test binaries.
const (
	test2jsonFile = "test2json"
	runnerFile    = "lanes"
)

// The timeouts of a guest and of each package in it are three times what the slowest needs
// while other lanes are running. A package that hangs hits its own timeout first, so that
// the stack traces show where.
const (
	defaultGuestTimeout = "40m"
	guestPackageTimeout = "20m"
)

// guestIdleTimeout is how long a guest may print nothing before it counts as hung. The
// longest test takes almost three minutes on a busy host.
const guestIdleTimeout = 8 * time.Minute

// guestLanes returns the requested guest lanes and compiles their tests. If guests cannot be
// booted it returns no lanes and the reason, which is an error with DEWAR_TEST_STRICT=1.
// tree is a copy of the module that all users can read.
func (p *planner) guestLanes(tree string) (lanes []*lane, unavailable, err error) {
	if out, err := exec.Command(p.vmProgram(), "-fetch", "-systemd").CombinedOutput(); err != nil {
		unavailable = fmt.Errorf("vm -fetch: %w: %s", err, strings.TrimSpace(string(out)))
		if needs.Strict() {
			return nil, nil, unavailable
		}
		return nil, unavailable, nil
	}
	host, err := cgroup.Detect()
	if err != nil {
		return nil, nil, err
	}
	for _, g := range guests {
		if g.onHybrid != nil && host.Mode == cgroup.Hybrid && len(p.opts.lanes) == 0 {
			g.belongs = g.onHybrid
		}
		binaries := p.guestBinaries(g, tree)
		if !p.opts.wants(g.lane) || len(binaries) == 0 {
			continue
		}
		l, err := p.guestLane(g, tree, binaries)
		if err != nil {
			return nil, nil, err
		}
		lanes = append(lanes, l)
	}
	return lanes, nil, nil
}

func (p *planner) vmProgram() string { return filepath.Join(p.bin, "test", "vm") }

// guestDir returns the directory of the test binaries, and of the programs that run them.
func (p *planner) guestDir() string { return filepath.Join(p.workDir, "guests") }

// wantsGuests reports whether any lane that boots a guest was requested.
func (o options) wantsGuests() bool {
	for _, g := range guests {
		if o.wants(g.lane) {
			return true
		}
	}
	return o.wants(installLane)
}

// guestLane compiles the binaries, and returns a lane that runs them in g.
func (p *planner) guestLane(g guest, tree string, binaries []testBinary) (*lane, error) {
	dir := p.guestDir()
	if err := installGuestTools(dir, tree, p.vmProgram()); err != nil {
		return nil, err
	}
	listFile := filepath.Join(dir, g.lane+".json")
	if err := compileTests(listFile, tree, binaries); err != nil {
		return nil, err
	}
	packageTimeout := guestPackageTimeout
	if p.opts.guestTimeout != defaultGuestTimeout {
		packageTimeout = p.opts.timeout
	}
	argv := append([]string{filepath.Join(dir, "vm"), "-timeout", p.opts.guestTimeout}, g.vmFlags...)
	argv = append(argv, "--", filepath.Join(dir, runnerFile), inGuestCommand, listFile, packageTimeout)
	return &lane{
		name: g.lane, description: "vm " + strings.Join(g.vmFlags, " "), tree: tree,
		env:       []string{"DEWAR_BIN=" + p.bin, "DEWAR_LANE=" + g.lane, "DEWAR_SOAK_WHERE=guest " + g.lane},
		guestArgv: argv, idleTimeout: guestIdleTimeout, secondary: true,
	}, nil
}

// guestBinaries returns the packages that have tests for a guest.
func (p *planner) guestBinaries(g guest, tree string) []testBinary {
	var binaries []testBinary
	for _, pkg := range p.packages {
		tests := pkg.selectTests(g.belongs)
		if len(tests) == 0 {
			continue
		}
		binaries = append(binaries, p.guestBinary(pkg, tree, cmp.Or(p.opts.run, runPattern(tests))))
	}
	return binaries
}

func (p *planner) guestBinary(pkg *testPackage, tree, pattern string) testBinary {
	return testBinary{
		Package: pkg.ImportPath,
		Dir:     filepath.Join(tree, strings.TrimPrefix(pkg.Dir, p.tree)),
		Path:    filepath.Join(p.guestDir(), strings.ReplaceAll(pkg.ImportPath, "/", "_")+".test"),
		Run:     pattern,
	}
}

// installGuestTools creates dir, unless it exists, with the programs that run the tests. It copies
// vm because a process started from the original would count as leaked by another lane.
func installGuestTools(dir, tree, vm string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if _, err := goTool(tree, "build", "-o", filepath.Join(dir, test2jsonFile), "cmd/test2json"); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := copyFile(self, filepath.Join(dir, runnerFile)); err != nil {
		return err
	}
	return copyFile(vm, filepath.Join(dir, "vm"))
}

// compileTests builds the binaries that do not exist yet and writes the list to listFile. It
// does not use the race detector, which is too slow in a guest, so it shares the user lane's
// entries in the build cache.
func compileTests(listFile, tree string, binaries []testBinary) error {
	for _, b := range binaries {
		if _, err := os.Stat(b.Path); err == nil {
			continue
		}
		if _, err := goTool(tree, "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", b.Path, b.Package); err != nil {
			return err
		}
	}
	data, err := json.Marshal(binaries)
	if err != nil {
		return err
	}
	return os.WriteFile(listFile, data, 0o644)
}
