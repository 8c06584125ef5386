package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/dewarhq/dewar/test/support/hostinfo"
	"github.com/dewarhq/dewar/test/support/mesostest"
)

func main() {
	if len(os.Args) > 2 && commands[os.Args[1]] != nil {
		exitOn(commands[os.Args[1]](os.Args[2:]))
		return
	}
	var o options
	flag.StringVar(&o.bin, "bin", "bin", "directory of Dewar's programs")
	flag.StringVar(&o.nomad, "nomad", "", "compare with the Nomad binary at this path")
	flag.StringVar(&o.baseline, "baseline", "", "compare with dewar local and dewar status of the build in this directory")
	flag.StringVar(&o.mesosBuild, "mesos-build", "", "record this description of the Mesos in "+mesostest.PrefixEnv+", such as its version, compiler and optimization")
	flag.IntVar(&o.times, "n", 10, "maximum repetitions of each measurement")
	flag.BoolVar(&o.quick, "quick", false, "one repetition and short waits: shows that it works, measures little")
	flag.StringVar(&o.only, "only", "", "make only the measurements whose name matches this regular expression")
	flag.StringVar(&o.json, "json", "", "write the results to this file, and keep its other results")
	flag.StringVar(&o.document, "doc", "", "update the tables of this page from the results in -json")
	flag.Parse()
	o.mesos = os.Getenv(mesostest.PrefixEnv)
	exitOn(run(o))
}

// commands are the modes in which this program is its own payload.
var commands = map[string]func(args []string) error{
	"cluster": clusterMain,
	"wells":   healthServer,
	"asks":    runBareProbes,
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// options are the flags, and the prefix of a Mesos installation.
type options struct {
	bin                    string // directory of Dewar's programs
	nomad, mesos, baseline string // the other contestants; each may be empty
	mesosBuild             string // see describeMesos
	times                  int
	quick                  bool
	only                   string
	json, document         string
}

func run(o options) (err error) {
	wanted, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	tempDir, err := os.MkdirTemp("", "dewar-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tempDir)) }()
	b, err := newBench(o, tempDir)
	if err != nil {
		return err
	}
	report, err := b.measure(wanted.MatchString)
	report.print(os.Stdout)
	if o.json != "" {
		mergeErr := report.mergePrevious(o.json)
		if mergeErr == nil {
			mergeErr = report.write(o.json)
		}
		err = errors.Join(err, mergeErr)
	}
	if o.document != "" {
		err = errors.Join(err, report.updateDocument(o.document))
	}
	return err
}

// measure makes all measurements whose name is wanted. It continues after errors.
func (b *bench) measure(wanted func(work string) bool) (Report, error) {
	report := Report{Host: hostinfo.Detect(), Begun: time.Now().UTC()}
	var failures []error
	for _, work := range measurements {
		if !wanted(work.name) {
			continue
		}
		fmt.Fprintf(os.Stderr, "%s …\n", work.name)
		rows, err := work.measure(b)
		if err != nil {
			failures = append(failures, fmt.Errorf("measure %s: %w", work.name, err))
			continue
		}
		report.add(work.name, rows)
	}
	report.Host.LoadAfter = hostinfo.LoadAverage()
	return report, errors.Join(failures...)
}

// bench holds what the measurements share.
type bench struct {
	options
	self      string // this program, as a payload
	tempDir   string // for files
	markerEnv string // NAME=value in the environment of all started processes
	next      int
}

func newBench(o options, tempDir string) (*bench, error) {
	for _, path := range []*string{&o.bin, &o.nomad, &o.mesos, &o.baseline} {
		if *path == "" {
			continue
		}
		abs, err := filepath.Abs(*path)
		if err != nil {
			return nil, err
		}
		if _, err := os.Stat(abs); err != nil {
			return nil, err
		}
		*path = abs
	}
	for _, name := range []string{"dewar", "dewar-executor", "dewar-shim"} {
		if _, err := os.Stat(filepath.Join(o.bin, name)); err != nil {
			return nil, fmt.Errorf("find Dewar's programs (make builds them): %w", err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if o.quick {
		o.times = 1
	}
	return &bench{options: o, self: self, tempDir: tempDir, markerEnv: fmt.Sprintf("DEWAR_BENCH=%d", os.Getpid())}, nil
}

// dir creates a directory with a short name.
func (b *bench) dir() (string, error) {
	b.next++
	dir := filepath.Join(b.tempDir, fmt.Sprint(b.next))
	return dir, os.Mkdir(dir, 0o755)
}

// settleTime returns how long to wait until memory usage is stable.
func (b *bench) settleTime() time.Duration {
	if b.quick {
		return 200 * time.Millisecond
	}
	return 5 * time.Second
}
