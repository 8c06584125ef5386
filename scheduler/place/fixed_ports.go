package place

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// hasPorts reports whether ranges include all of ports.
func hasPorts(ranges []Range, ports map[string]int) bool {
	for _, port := range ports {
		if indexOfPort(ranges, port) < 0 {
			return false
		}
	}
	return true
}

// indexOfPort returns the index of the range that includes port, or -1.
func indexOfPort(ranges []Range, port int) int {
	return slices.IndexFunc(ranges, func(r Range) bool { return r.First <= port && port <= r.Last })
}

// withoutPort returns ranges without a port that they include. It does not modify ranges.
func withoutPort(ranges []Range, port int) []Range {
	i := indexOfPort(ranges, port)
	parts := []Range{{ranges[i].First, port - 1}, {port + 1, ranges[i].Last}}
	return mergeRanges(slices.Concat(ranges[:i], parts, ranges[i+1:]))
}

// knownPorts returns the ports that c offers, or that were left of its last offer.
func (c *capacity) knownPorts() []Range {
	if len(c.offers) == 0 {
		return c.lastPorts
	}
	return c.ports
}

// hasFixedPorts reports whether the fixed ports of n are free on the agent, as far as its
// offers show.
func (a *agent) hasFixedPorts(n *Need) bool {
	return len(n.FixedPorts) == 0 || slices.ContainsFunc(a.capacities, func(c *capacity) bool { return hasPorts(c.knownPorts(), n.FixedPorts) })
}

// fixedPortObstacles returns the fixed ports of n that a capacity lacks.
func fixedPortObstacles(n *Need, c *capacity) []obstacle {
	var result []obstacle
	for _, port := range slices.Sorted(maps.Values(n.FixedPorts)) {
		switch holder, reserved := c.portHolder(n, port); {
		case indexOfPort(c.knownPorts(), port) >= 0:
		case reserved:
			result = append(result, obstacle{code: v1.VetoReservation, weight: weightLimitReached, reason: fmt.Sprintf("port %d is %s", port, reservedFor(holder))})
		case n.PortInUse != nil && n.PortInUse(c.agent.ID, port):
			result = append(result, obstacle{code: v1.VetoFixedPort, weight: weightLimitReached, reason: fmt.Sprintf("port %d is in use", port)})
		default:
			result = append(result, obstacle{
				code:   v1.VetoFixedPort,
				weight: weightMismatch,
				reason: fmt.Sprintf("port %d is not in the agent's port range", port),
				detail: fmt.Sprintf("port %d is not offered (free ports: %s); add it to the agent's ports resource", port, formatRanges(c.knownPorts())),
			})
		}
	}
	return result
}

// formatRanges formats the first few ranges.
func formatRanges(ranges []Range) string {
	const maxRanges = 3
	if len(ranges) == 0 {
		return "none"
	}
	var parts []string
	for _, r := range ranges[:min(len(ranges), maxRanges)] {
		part := strconv.Itoa(r.First)
		if r.Last > r.First {
			part += "-" + strconv.Itoa(r.Last)
		}
		parts = append(parts, part)
	}
	if len(ranges) > maxRanges {
		parts = append(parts, "…")
	}
	return strings.Join(parts, ", ")
}
