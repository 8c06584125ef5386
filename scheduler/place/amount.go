package place

import "math"

// amount is a Resources value and a number of ports, in integers, so that sums are exact. CPUs are
// in thousandths.
type amount struct{ cpu, ram, disk, gpu, ports int64 }

const milliPerCPU = 1000

func amountOf(r Resources, ports int) amount {
	return amount{int64(math.Round(r.CPU * milliPerCPU)), int64(r.RAM), int64(r.Disk), int64(r.GPU), int64(ports)}
}

func (a amount) plus(b amount) amount {
	return amount{a.cpu + b.cpu, a.ram + b.ram, a.disk + b.disk, a.gpu + b.gpu, a.ports + b.ports}
}

func (a amount) minus(b amount) amount {
	return amount{a.cpu - b.cpu, a.ram - b.ram, a.disk - b.disk, a.gpu - b.gpu, a.ports - b.ports}
}

func (a amount) times(n int) amount {
	m := int64(n)
	return amount{a.cpu * m, a.ram * m, a.disk * m, a.gpu * m, a.ports * m}
}

func (a *amount) covers(b *amount) bool {
	return a.cpu >= b.cpu && a.ram >= b.ram && a.disk >= b.disk && a.gpu >= b.gpu && a.ports >= b.ports
}

// maxAmount returns the maximum of each resource.
func maxAmount(a, b *amount) amount {
	return amount{max(a.cpu, b.cpu), max(a.ram, b.ram), max(a.disk, b.disk), max(a.gpu, b.gpu), max(a.ports, b.ports)}
}

// minAmount returns the minimum of each resource.
func minAmount(a, b amount) amount {
	return amount{min(a.cpu, b.cpu), min(a.ram, b.ram), min(a.disk, b.disk), min(a.gpu, b.gpu), min(a.ports, b.ports)}
}

// fitEstimator estimates how many tasks of one size fit into an amount. It considers only CPU
// and RAM, because it serves only to order agents by free resources.
type fitEstimator struct{ cpu, ram float32 }

func newFitEstimator(want amount) fitEstimator {
	return fitEstimator{1 / float32(max(want.cpu, 1)), 1 / float32(max(want.ram, 1))}
}

func (e fitEstimator) estimate(a *amount) float32 {
	return min(float32(a.cpu)*e.cpu, float32(a.ram)*e.ram)
}

// preferLarger is a branchOrder that prefers the amount that fits more tasks.
func (e fitEstimator) preferLarger(first, second *amount) bool {
	return e.estimate(second) > e.estimate(first)
}
