package master

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

const maxRedirects = 5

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
	var errs []error
	for address := range strings.SplitSeq(c.Masters, ",") {
		if address = strings.TrimSpace(address); address == "" {
			continue
		}
		master, err := normalizeAddress(address)
		f.masters = append(f.masters, master)
		errs = append(errs, err)
	}
	if len(f.masters) == 0 {
		errs = append(errs, errors.New("no master specified: expected host:port, or zk://host:port/mesos"))
	}
	return f, errors.Join(errs...)
}

// find returns the masters to try, in this order.
func (f finder) find(ctx context.Context) ([]string, error) {
	if f.ensemble == nil {
		return f.masters, nil
	}
	leader, err := f.ensemble.leader(ctx)
	return []string{leader}, err
}

// tryMasters calls try with one master after another until it succeeds, and follows their
// redirects to the leader.
func (f finder) tryMasters(ctx context.Context, try func(master string) error) error {
	masters, err := f.find(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for i := 0; i < len(masters); i++ {
		err := try(masters[i])
		if err == nil {
			return nil
		}
		errs = append(errs, err)
		var respErr *mesosapi.ResponseError
		if errors.As(err, &respErr) && respErr.Location != "" && len(errs) <= maxRedirects {
			if to, err := url.Parse(respErr.Location); err == nil && to.Host != "" {
				masters = slices.Insert(slices.Clone(masters), i+1, to.Host)
			}
		}
	}
	return errors.Join(errs...)
}
