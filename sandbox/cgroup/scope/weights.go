package scope

import (
	"context"
	"fmt"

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

// weightProperties returns the unit properties for w; see systemd.resource-control(5). On cgroup
// v1, systemd converts them.
func weightProperties(w cgroup.Weights) []dbus.Property {
	return []dbus.Property{
		{Name: "CPUWeight", Value: godbus.MakeVariant(w.CPUWeight())},
	}
}
