package thrift

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/scheduler/place"
)

func TestOfferOmitsEmptyResources(t *testing.T) {
	var offer place.Offer
	offer.CPU = 2
	offer.RAM = 1 << 30
	var names []any
	for _, r := range exportOffer(offer)["resources"].([]object) {
		names = append(names, r["name"])
	}
	if want := []any{"cpus", "mem"}; !slices.Equal(names, want) {
		t.Errorf("got resources %v, want %v", names, want)
	}
}
