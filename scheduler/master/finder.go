package master

import (
	"context"
	"errors"
	"strings"
)

// finder finds the masters to contact.
type finder struct {
	masters  []string // one of them leads, and the others redirect to it
	ensemble *Ensemble
}

func newFinder(c Config) (finder, error) {
	if strings.HasPrefix(c.Masters, "zk://") {
		e, err := ParseEnsemble(c.Masters)
		return finder{ensemble: e}, err
	}
	var f finder
	var faults []error
	for address := range strings.SplitSeq(c.Masters, ",") {
		if address = strings.TrimSpace(address); address == "" {
			continue
		}
		master, err := endpoint(address)
		f.masters, faults = append(f.masters, master), append(faults, err)
	}
	if len(f.masters) == 0 {
		faults = append(faults, errors.New("nothing says where it is: write host:port, or zk://host:port/mesos"))
	}
	return f, errors.Join(faults...)
}

// find returns the masters to try, in this order.
func (f finder) find(ctx context.Context) ([]string, error) {
	if f.ensemble == nil {
		return f.masters, nil
	}
	leader, err := f.ensemble.leader(ctx)
	return []string{leader}, err
}
