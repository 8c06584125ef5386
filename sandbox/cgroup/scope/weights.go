package scope

import (
	"context"
	"fmt"
	"math"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// SetWeights changes the weights of a running scope. Writing to its cgroup would not last,
// because systemd restores the unit's properties at every daemon-reload.
func SetWeights(ctx context.Context, unit string, w cgroup.Weights) error {
	conn, err := connect(ctx)
	if err == nil {
		defer conn.Close()
		const runtimeOnly = true
		err = conn.SetUnitPropertiesContext(ctx, unit, runtimeOnly, weightProperties(w)...)
	}
	if err != nil {
		return fmt.Errorf("set the weights of %s: %w", unit, err)
	}
	return nil
}

// IOWeightForBFQ returns the IOWeight for which systemd gives BFQ the given weight. Since version
// 250, it maps 100 to 10000 onto BFQ's 100 to 1000, so that 900 would count as 172.
func IOWeightForBFQ(weight int) int {
	if weight <= 100 {
		return weight
	}
	return 100 + 11*(min(weight, 1000)-100)
}

// weightProperties returns the unit properties for w; see systemd.resource-control(5). On cgroup
// v1, systemd converts them.
func weightProperties(w cgroup.Weights) []dbus.Property {
	ioWeight := uint64(w.IO)
	if ioWeight == 0 {
		ioWeight = math.MaxUint64 // unset
	}
	return []dbus.Property{
		{Name: "IOWeight", Value: godbus.MakeVariant(ioWeight)},
		{Name: "CPUWeight", Value: godbus.MakeVariant(w.CPUWeight())},
	}
}
