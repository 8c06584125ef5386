package deployments

import (
	"cmp"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

var _ = needs.Package{NoRace: true}

type healthyRow struct {
	name    string
	release release
	options options

	hostOnly bool
}

type brokenRow struct {
	name     string
	previous release
	release  release
	options  options

	host, cluster outcomes
	hostOnly      bool
}

type changeRow struct {
	name     string
	previous release
	release  release
	options  options
	want     outcome
}

// options are the settings of a deployment: flags on a host, and the job's fields in a cluster.
type options struct {
	watch   string // default: 2s
	timeout string // for becoming ready; default: 2m
	batch   bool   // the task works once, and finishes
	update  string // further fields of update_config

	// runsLast postpones a row until the others have ended. A cluster's tasks share one CPU weight, so beside
	// them on a busy host, even echo runs for a second, which Dewar takes for periodic work.
	runsLast bool
}

type outcomes struct{ first, replacement outcome }

type outcome struct {
	status  int
	works   string // the version that does work afterward; "" if none does
	message string // the command must print it
}

// maxConcurrent is the number of services that are deployed side by side. They mostly wait, so
// -parallel is too low a limit.
const maxConcurrent = 24

func TestReleases(t *testing.T) {
	needs.Time(t)
	needs.Root(t) // for the memory limit
	needs.AnyUser(t)
	host := newHost(t, programs.Dir(t))
	cluster := startCluster(t, programs.Dir(t))

	var early, late []func()
	add := func(name string, p *platform, opts options, test func(*service)) {
		run := func() {
			t.Run(name, func(t *testing.T) {
				if p.isCluster {
					needs.FullCheck(t)
				}
				test(newService(t, p))
			})
		}
		if opts.runsLast {
			late = append(late, run)
		} else {
			early = append(early, run)
		}
	}
	for _, row := range changes {
		add("host/change/"+row.name, host, row.options, row.test)
	}
	for _, row := range occupied {
		add("host/occupied/"+row.name, host, options{}, row.test)
	}
	for _, row := range broken {
		add("host/"+row.name+"/first", host, row.options, row.first(row.host))
		add("host/"+row.name+"/replacement", host, row.options, row.replacement(row.host))
		if !row.hostOnly {
			add("cluster/"+row.name+"/first", cluster, row.options, row.first(row.cluster))
			add("cluster/"+row.name+"/replacement", cluster, row.options, row.replacement(row.cluster))
		}
	}
	for _, row := range healthy {
		add("host/"+row.name, host, row.options, row.test)
		if !row.hostOnly {
			add("cluster/"+row.name, cluster, row.options, row.test)
		}
	}
	runConcurrently(early)
	runConcurrently(late)
}

func runConcurrently(tests []func()) {
	var group errgroup.Group
	group.SetLimit(maxConcurrent)
	defer group.Wait()
	for _, test := range tests {
		group.Go(func() error {
			test()
			return nil
		})
	}
}

func (row healthyRow) test(s *service) {
	s.deploy("1", row.release, row.options, outcome{works: "1"})
	s.deploy("2", row.release, row.options, deployed)
}

func (row brokenRow) first(want outcomes) func(*service) {
	return func(s *service) { s.deploy("2", row.release, row.options, want.first) }
}

func (row brokenRow) replacement(want outcomes) func(*service) {
	return func(s *service) {
		s.deploy("1", cmp.Or(row.previous, server), options{}, outcome{works: "1"})
		s.deploy("2", row.release, row.options, want.replacement)
	}
}

func (row changeRow) test(s *service) {
	s.deploy("1", row.previous, options{watch: "0"}, outcome{works: "1"})
	s.deploy("2", row.release, row.options, row.want)
}
