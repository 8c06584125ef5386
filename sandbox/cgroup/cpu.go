package cgroup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"
)

// One core is 1024 shares (v1) or weight 100 (v2). These are the kernel's defaults and match
// its own conversion. The OCI conversion, which maps 1024 shares to weight 39, is meant for
// shares that come from Docker.

const (
	defaultPeriod = 100_000   // µs, the kernel's default
	maxPeriod     = 1_000_000 // µs
	minQuota      = 1_000     // µs
)

func cpuShares(cores float64) int64 {
	if cores == 0 {
		return 1024
	}
	return clamp(math.Round(cores*1024), 2, 262144)
}

func cpuWeight(cores float64) int64 {
	if cores == 0 {
		return 100
	}
	return clamp(math.Round(cores*100), 1, 10000)
}

func clamp(n, lo, hi float64) int64 { return int64(min(max(n, lo), hi)) }

// cpuQuota returns the quota and its period in µs. Less than 1% of a core requires the longest
// period; 0.1% is the smallest quota that the kernel accepts.
func cpuQuota(cores float64) (q, p int64) {
	p = defaultPeriod
	if cores*defaultPeriod < minQuota {
		p = maxPeriod
	}
	return int64(max(math.Round(cores*float64(p)), minQuota)), p
}

// cpuV1 writes cpu.shares, and cpu.cfs_quota_us and cpu.cfs_period_us, which exist where the kernel
// was built with CFS_BANDWIDTH.
func cpuV1(l Limits) []setting {
	settings := []setting{{
		resource: CPU, requested: l.CPU > 0,
		file: "cpu.shares", value: itoa(cpuShares(l.CPU)),
	}}
	if l.CPUHard == 0 {
		return append(settings, setting{resource: CPUHard, file: "cpu.cfs_quota_us", value: "-1"})
	}
	q, p := cpuQuota(l.CPUHard)
	return append(settings, setting{
		resource: CPUHard, requested: true, file: "cpu.cfs_quota_us", value: itoa(q),
		force: true, // the period may differ
		write: func(dir string) error { return limitQuotaV1(dir, q, p, l.CPUBurst) },
	})
}

// limitQuotaV1 sets a quota. It first lowers the leaves that have more, because v1 rejects a quota
// below that of a child.
func limitQuotaV1(dir string, q, p int64, burst bool) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "p-") {
			continue
		}
		leaf := dir + "/" + e.Name()
		cores, err := readQuotaV1(leaf)
		if err == nil && cores > float64(q)/float64(p) {
			err = limitQuotaV1(leaf, q, p, burst)
		}
		if err != nil && !isRemoved(err) {
			return err
		}
	}
	return withBurst(dir, "cpu.cfs_burst_us", q, burst, func() error { return writeQuota(dir, q, p) })
}

// withBurst calls setQuota and, if burst is set, writes the quota to file (since 5.14). The kernel
// requires that the burst never exceeds the quota.
func withBurst(dir, file string, quota int64, burst bool, setQuota func() error) error {
	err := setting{file: file, value: "0"}.apply(dir)
	if isUnavailable(err) {
		return setQuota()
	}
	if err == nil {
		err = setQuota()
	}
	if err != nil || !burst {
		return err
	}
	return writeFile(dir+"/"+file, itoa(quota))
}

// writeQuota clears the quota before changing the period. The two files form one limit, which
// after the first write could exceed the parent's, and the kernel would reject it.
func writeQuota(dir string, q, p int64) error {
	oldPeriod, err := readNumber(dir + "/cpu.cfs_period_us")
	if err != nil {
		return err
	}
	if oldPeriod != p {
		if err := errors.Join(
			writeFile(dir+"/cpu.cfs_quota_us", "-1"),
			writeFile(dir+"/cpu.cfs_period_us", itoa(p))); err != nil {
			return err
		}
	}
	current, err := readNumber(dir + "/cpu.cfs_quota_us")
	if err != nil || current == q {
		return err
	}
	err = writeFile(dir+"/cpu.cfs_quota_us", itoa(q))
	if errors.Is(err, syscall.EINVAL) {
		return fmt.Errorf("%w (%w)", err, errQuotaAboveParent)
	}
	return err
}

var errQuotaAboveParent = errors.New("on cgroup v1 a quota must not exceed that of the parent cgroup")

// cpuV2 writes cpu.weight and cpu.max, both since 4.15.
func cpuV2(l Limits) []setting {
	settings := []setting{{
		resource: CPU, requested: l.CPU > 0,
		file: "cpu.weight", value: itoa(cpuWeight(l.CPU)),
	}}
	if l.CPUHard == 0 {
		return append(settings, setting{
			resource: CPUHard, file: "cpu.max", value: "max",
			matches: func(current string) bool { return strings.HasPrefix(current, "max") },
		})
	}
	q, p := cpuQuota(l.CPUHard)
	quota := setting{resource: CPUHard, requested: true, file: "cpu.max", value: fmt.Sprintf("%d %d", q, p)}
	quota.write = func(dir string) error {
		return withBurst(dir, "cpu.max.burst", q, l.CPUBurst, func() error { return writeFile(dir+"/cpu.max", quota.value) })
	}
	return append(settings, quota)
}
