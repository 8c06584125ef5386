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

	hostOnly       bool
	brokenOnHostBy string // a release of Dewar that rejects it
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
	last := programs.LastRelease()
	treeHost := newHost(t, programs.Dir(t))
	lastHost := newHost(t, last.AllPrograms(t))
	treeCluster := startCluster(t, programs.Dir(t))
	lastCluster := startCluster(t, last.AllPrograms(t))

	var group errgroup.Group
	group.SetLimit(maxConcurrent)
	defer group.Wait()
	start := func(name string, p *platform, test func(*service)) {
		group.Go(func() error {
			t.Run(name, func(t *testing.T) { test(newService(t, p)) })
			return nil
		})
	}
	for _, row := range changes {
		start("tree/host/change/"+row.name, treeHost, row.test)
	}
	for _, row := range occupied {
		start("tree/host/occupied/"+row.name, treeHost, row.test)
	}
	for _, row := range broken {
		start("tree/host/"+row.name+"/first", treeHost, row.first(row.host))
		start("tree/host/"+row.name+"/replacement", treeHost, row.replacement(row.host))
		if !row.hostOnly {
			start("tree/cluster/"+row.name+"/first", treeCluster, row.first(row.cluster))
			start("tree/cluster/"+row.name+"/replacement", treeCluster, row.replacement(row.cluster))
		}
	}
	for _, row := range healthy {
		start("tree/host/"+row.name, treeHost, row.test)
		if row.brokenOnHostBy != last.String() {
			start("last/host/"+row.name, lastHost, row.test)
		}
		if !row.hostOnly {
			start("tree/cluster/"+row.name, treeCluster, row.test)
			start("last/cluster/"+row.name, lastCluster, row.test)
		}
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
