package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// exitInternal is the exit status if the tests could not be run.
const exitInternal = 111

// options are the command-line options.
type options struct {
	race         bool
	noRetry      bool
	short        bool
	ci           bool
	listOmitted  bool
	summaryFile  string
	timeout      string // for each package
	guestTimeout string // for a whole guest
	run          string
	part         string   // empty means all
	lanes        []string // empty means all
	packages     []string
}

// goTestFlags returns the flags for go test.
func (o options) goTestFlags() []string {
	// Three packages at a time, because tests mostly wait. make check runs vet separately.
	args := []string{"-p", "3", "-vet=off", "-timeout", o.timeout}
	if o.short {
		args = append(args, "-short")
	}
	if o.race {
		args = append(args, "-race")
	}
	if o.run != "" {
		args = append(args, "-run", o.run)
	}
	return args
}

// wants reports whether a lane was requested.
func (o options) wants(lane string) bool {
	if len(o.lanes) > 0 {
		return slices.Contains(o.lanes, lane)
	}
	return !o.ci || !slices.Contains(fullCheckLanes, lane)
}

// isPartial reports whether only some lanes or tests were requested, so that any test may be skipped.
func (o options) isPartial() bool { return o.short || len(o.lanes) > 0 }

// subcommands are the modes in which this program starts itself. Each returns an exit status.
var subcommands = map[string]func(args []string) (int, error){
	asUserCommand:   execAsUser,
	inGuestCommand:  func(args []string) (int, error) { return runInGuest(args, os.Stdout) },
	inCgroupCommand: execInCgroup,
	reapCommand:     runAndReap,
}

func main() {
	if len(os.Args) > 1 && subcommands[os.Args[1]] != nil {
		status, err := subcommands[os.Args[1]](os.Args[2:])
		if err != nil {
			fmt.Fprintf(os.Stderr, "lanes %s: %v\n", os.Args[1], err)
			os.Exit(exitInternal)
		}
		os.Exit(status)
	}
	if signal.Ignored(syscall.SIGHUP) { // under nohup, which the last release's tests must not inherit
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	ok, err := run(parseFlags())
	if err != nil {
		fmt.Fprintf(os.Stderr, "lanes: %v\n", err)
		os.Exit(exitInternal)
	}
	if !ok {
		os.Exit(1)
	}
}

func parseFlags() options {
	var o options
	flag.BoolVar(&o.race, "race", true, "use the race detector")
	flag.BoolVar(&o.noRetry, "once", false, "do not rerun failed tests")
	flag.BoolVar(&o.short, "short", false, "run only the quick tests and the smoke tests, and use cached results of unit tests")
	flag.BoolVar(&o.ci, "ci", false, "run what make ci runs, and print what is left to make check")
	flag.StringVar(&o.part, "part", "", "run only the packages of this `part`: "+strings.Join(partNames(), ", "))
	flag.StringVar(&o.summaryFile, "summary", "", "also write the summary to this `file`")
	flag.BoolVar(&o.listOmitted, "list-omitted", false, "only print the packages that -short omits, apart from their smoke tests")
	flag.StringVar(&o.guestTimeout, "guest", defaultGuestTimeout, "timeout of a whole guest; if set, -timeout also applies in guests")
	flag.StringVar(&o.timeout, "timeout", "50m", "timeout of each package, as for go test")
	flag.StringVar(&o.run, "run", "", "run only the tests that match `regexp`, as for go test")
	lanes := flag.String("lanes", "", "run only these comma-separated lanes, and allow tests that run in none")
	flag.Parse()
	o.lanes = strings.FieldsFunc(*lanes, func(r rune) bool { return r == ',' })
	o.packages = flag.Args()
	if len(o.packages) == 0 {
		o.packages = []string{"./..."}
	}
	return o
}

// run runs the requested lanes and reports whether they succeeded.
func run(o options) (ok bool, err error) {
	if o.listOmitted {
		return true, listOmitted(o.packages)
	}
	workDir, err := os.MkdirTemp("", "dewar-lanes-")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workDir)) }()
	if err := os.Chmod(workDir, 0o755); err != nil {
		return false, err
	}
	p, err := newPlanner(workDir, o)
	if err != nil {
		return false, err
	}
	lanes, missing, err := p.plan()
	if err != nil {
		return false, err
	}
	results, err := runLanes(os.Stdout, lanes, o)
	if err != nil {
		return false, err
	}
	missing.partial = o.isPartial()
	fallback, err := p.fallbackLanes(results, missing)
	if err != nil {
		return false, fmt.Errorf("prepare the lane %s: %w", fallbackGuest.lane, err)
	}
	o.run = "" // that lane has chosen from the tests that match
	fallbackResults, err := runLanes(os.Stdout, fallback, o)
	if err != nil {
		return false, err
	}
	return p.summarize(append(results, fallbackResults...), missing)
}

// summarize prints the results and what has not run, and reports whether the run has succeeded.
func (p *planner) summarize(lanes []results, missing missingLanes) (ok bool, err error) {
	var summary bytes.Buffer
	if p.opts.short {
		reportOmitted(&summary, p.tree, p.packages, lanes)
	}
	ok = report(&summary, lanes, missing, p.flaky)
	if !missing.partial {
		reportTotal(&summary, slices.Concat(p.packages, p.left), lanes)
	}
	if p.opts.ci {
		p.reportLeftToFullCheck(&summary, lanes)
	}
	printf(os.Stdout, "%s", &summary)
	if p.opts.summaryFile == "" {
		return ok, nil
	}
	return ok, os.WriteFile(p.opts.summaryFile, summary.Bytes(), 0o644)
}

// listOmitted prints the import paths of the matching packages that a short run omits.
func listOmitted(patterns []string) error {
	packages, err := loadPackages("", patterns)
	if err != nil {
		return err
	}
	for _, path := range importPaths(packages, (*testPackage).isOmitted) {
		fmt.Println(path)
	}
	return nil
}
