package main

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/programs"
)

// Lanes that run on the host. views.go and guests.go define the others.
const (
	rootLane     = "root"     // as root, with the race detector
	programsLane = "programs" // without it; in a short run, the smoke tests
	aloneLane    = "alone"    // after the others
	userLane     = "user"     // as an ordinary user
	installLane  = "install"  // tests that boot their own guests
	unitsLane    = "units"    // only in a short run
	quickLane    = "quick"    // only in a short run
)

// planner creates the lanes of one run.
type planner struct {
	opts     options
	workDir  string         // temporary, readable by all users
	tree     string         // the module's root
	bin      string         // the directory of the programs
	ownsBin  bool           // bin is a copy for this run, so no other process uses it
	packages []*testPackage // those to run
	left     []*testPackage // those that make ci leaves to make check
	flaky    flakyList
}

// newPlanner loads the requested packages and builds the programs, unless DEWAR_BIN is set.
func newPlanner(workDir string, opts options) (*planner, error) {
	tree, err := moduleDir()
	if err != nil {
		return nil, err
	}
	packages, err := loadPackages("", opts.packages)
	if err != nil {
		return nil, err
	}
	if opts.part != "" {
		packages, err = selectPart(packages, tree, opts.part)
		if err != nil {
			return nil, err
		}
	}
	flaky, err := loadFlakyList(tree)
	if err != nil {
		return nil, err
	}
	p := &planner{opts: opts, workDir: workDir, tree: tree, bin: os.Getenv("DEWAR_BIN"), packages: packages, flaky: flaky}
	if opts.ci {
		p.leavePackages()
	}
	if p.bin != "" {
		return p, nil
	}
	p.bin = filepath.Join(workDir, "bin")
	p.ownsBin = true
	cached, err := programs.Locate()
	if err != nil {
		return nil, err
	}
	return p, os.CopyFS(p.bin, os.DirFS(cached))
}

// plan returns the requested lanes, and which lanes cannot run on this host.
func (p *planner) plan() ([]*lane, missingLanes, error) {
	lanes, missing, err := p.selectLanes()
	if err != nil {
		return nil, missing, err
	}
	if err := p.copyPrograms(lanes); err != nil {
		return nil, missing, err
	}
	for _, l := range lanes {
		if !l.race || !p.opts.race {
			continue
		}
		l.raceDir = filepath.Join(p.workDir, "races-"+l.name)
		if err := os.Mkdir(l.raceDir, 0o755); err != nil {
			return nil, missing, err
		}
		// Tests start processes as other users.
		if err := os.Chmod(l.raceDir, os.ModeSticky|0o777); err != nil {
			return nil, missing, err
		}
	}
	return lanes, missing, p.opts.checkLanes(lanes)
}

func (p *planner) selectLanes() ([]*lane, missingLanes, error) {
	if p.opts.short {
		return p.filter(p.shortLanes()...), missingLanes{}, nil
	}
	released, err := p.releasedLanes()
	if err != nil {
		return nil, missingLanes{}, fmt.Errorf("prepare the tests of the last release: %w", err)
	}
	if os.Geteuid() != 0 {
		lanes := append(p.filter(p.currentUserLanes(userLane)...), released...)
		return lanes, missingLanes{root: true, guests: errors.New("they require root")}, nil
	}
	ordinary, err := p.ordinaryUserLane()
	if err != nil {
		return nil, missingLanes{}, fmt.Errorf("prepare the user lane: %w", err)
	}
	views, err := p.viewLanes()
	if err != nil {
		return nil, missingLanes{}, fmt.Errorf("prepare the views: %w", err)
	}
	lanes := slices.Concat(p.filter(ordinary), released, views)
	var guests []*lane
	var missing missingLanes
	if p.opts.wantsGuests() {
		guests, missing.guests, err = p.guestLanes(ordinary.tree)
		if err != nil {
			return nil, missingLanes{}, fmt.Errorf("prepare the guests: %w", err)
		}
		if missing.guests == nil {
			lanes = append(lanes, p.filter(p.installLane())...)
		}
	}
	// The guests begin, because each can use only one CPU, and would leave the other idle at the end.
	return slices.Concat(guests, p.filter(p.currentUserLanes(rootLane)...), lanes), missing, nil
}

// filter returns those host lanes that were requested and have packages.
func (p *planner) filter(lanes ...*lane) []*lane {
	return slices.DeleteFunc(lanes, func(l *lane) bool { return !p.opts.wants(l.name) || len(l.packages) == 0 })
}

// hostLane returns a lane that runs the packages for which keep returns true.
func (p *planner) hostLane(name, description string, keep func(*testPackage) bool) *lane {
	l := &lane{name: name, description: description, tree: p.tree, env: []string{"DEWAR_BIN=" + p.bin}, packages: importPaths(p.packages, keep)}
	if p.ownsBin {
		l.bin = p.bin
	}
	return l
}

// currentUserLanes returns lanes that together run all packages as the current user: the named one
// with the race detector, one for the packages that run without it, and one for those that
// need an idle host.
func (p *planner) currentUserLanes(name string) []*lane {
	uid := fmt.Sprintf("uid %d", os.Geteuid())
	raced := p.hostLane(name, uid, p.usesRaceDetector)
	raced.race = true
	raced.secondary = true
	others := p.hostLane(programsLane, uid+", without the race detector", func(pkg *testPackage) bool {
		return !p.usesRaceDetector(pkg) && !pkg.declared.Alone
	})
	alone := p.hostLane(aloneLane, uid+", on an idle host", func(pkg *testPackage) bool { return pkg.declared.Alone })
	alone.alone = true
	return []*lane{raced, others, alone}
}

// usesRaceDetector reports whether a package runs in the lane that has the race detector.
func (p *planner) usesRaceDetector(pkg *testPackage) bool {
	if pkg.declared.NoRace || pkg.declared.Alone {
		return false
	}
	return pkg.concurrent || !p.opts.ci
}

// shortLanes returns the lanes of a short run: the unit tests, and the quick tests or the smoke
// tests of the integration packages.
func (p *planner) shortLanes() []*lane {
	units := p.hostLane(unitsLane, "short unit tests", func(pkg *testPackage) bool { return !pkg.declared.Integration })
	units.env = nil // DEWAR_BIN differs in every run, which would defeat the test cache
	units.bin = ""
	units.race = true
	units.cacheable = true
	quick := p.hostLane(quickLane, "quick tests with real processes", func(pkg *testPackage) bool { return pkg.declared.quick })
	quick.secondary = true
	smoke := p.hostLane(programsLane, "smoke tests", func(pkg *testPackage) bool { return len(pkg.selectTests(isSmoke)) > 0 })
	_, tests := selectAll(p.packages, isSmoke)
	smoke.run = subtestPattern(tests)
	smoke.secondary = true
	return []*lane{units, quick, smoke}
}

func (p *planner) installLane() *lane {
	l := p.hostLane(installLane, "uid 0, guests with packages", func(pkg *testPackage) bool { return len(pkg.selectTests(needsInstallLane)) > 0 })
	_, tests := selectAll(p.packages, needsInstallLane)
	l.run = runPattern(tests)
	l.env = append(l.env, "DEWAR_LANE="+installLane)
	l.secondary = true
	return l
}

// ordinaryUserLane returns the lane in which root runs tests as nobody, or as DEWAR_LANE_USER.
func (p *planner) ordinaryUserLane() (*lane, error) {
	name := os.Getenv("DEWAR_LANE_USER")
	if name == "" {
		name = "nobody"
	}
	account, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	u := laneUser{Name: account.Username, Dir: filepath.Join(p.workDir, "u")}
	if err := u.setIDs(account.Uid, account.Gid); err != nil {
		return nil, err
	}
	if err := u.makeDirs(); err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	l := p.hostLane(userLane, fmt.Sprintf("uid %d, %s", u.UID, name), (*testPackage).dependsOnUser)
	if p.opts.ci {
		p.narrowUserLane(l)
	}
	l.exec = strings.Join(append([]string{quote(self)}, u.args()...), " ")
	if !isWorldReadable(p.tree) {
		l.tree = filepath.Join(p.workDir, "tree")
		if err := copyTree(p.tree, l.tree); err != nil {
			return nil, fmt.Errorf("copy the work tree, which %s cannot read: %w", name, err)
		}
	}
	return l, nil
}

// copyPrograms gives each host lane its own copy of the programs, so that killing the
// processes that one lane has leaked does not affect the others.
func (p *planner) copyPrograms(lanes []*lane) error {
	for _, l := range lanes {
		if !p.ownsBin || l.isGuest() || l.cacheable {
			continue
		}
		l.bin = filepath.Join(p.workDir, "bin-"+l.name)
		if err := os.CopyFS(l.bin, os.DirFS(p.bin)); err != nil {
			return fmt.Errorf("copy the programs: %w", err)
		}
		l.env = append(l.env, "DEWAR_BIN="+l.bin) // the last value wins
	}
	return nil
}

// checkLanes returns an error if a requested lane is not among lanes.
func (o options) checkLanes(lanes []*lane) error {
	for _, name := range o.lanes {
		if !slices.ContainsFunc(lanes, func(l *lane) bool { return l.name == name }) {
			return fmt.Errorf("lane %q does not exist, cannot run on this host, or has no tests in these packages", name)
		}
	}
	return nil
}

func moduleDir() (string, error) {
	out, err := goTool("", "env", "GOMOD")
	if err != nil {
		return "", err
	}
	mod := strings.TrimSpace(out)
	if mod == "" || mod == os.DevNull {
		return "", errors.New("the current directory is not in a Go module")
	}
	return filepath.Dir(mod), nil
}

// quote quotes s as one word for go test -exec.
func quote(s string) string { return "'" + s + "'" }
