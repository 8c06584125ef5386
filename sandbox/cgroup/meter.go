package cgroup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Meter reads a cgroup's usage repeatedly. It keeps up to MeterFiles kernel files open, because
// opening costs five times as much as reading, and skips files that cannot have changed. It is
// not safe for concurrent use.
type Meter struct {
	group  Group
	parent *Meter
	files  []gauge
	buf    []byte
	usage  Usage

	cycle      int                         // calls of Read modulo fullReadInterval; 0 reads every file
	prevCPU    time.Duration               // CPU time at the previous reading
	noSwap     bool                        // the host has no swap
	now        time.Time                   // time of this reading
	lastRead   [numPressureKinds]time.Time // when each pressure was last read
	stallTotal [numPressureKinds]int64     // total stall time in microseconds
	lastStall  [numPressureKinds]time.Time // when stallTotal last grew
}

// MeterFiles is the maximum number of descriptors that a Meter holds.
const MeterFiles = 15

// gauge is an open file and its parser.
type gauge struct {
	fd        int
	name      string
	parse     func(*Meter, []byte)
	unchanged func(*Meter) bool // reports whether the read can be skipped; nil means never
}

// Meter opens the cgroup's files. The error wraps fs.ErrNotExist if the cgroup does not exist.
//
// parent, which may be nil, is the Meter of an ancestor and must be read before this one each
// time: if nothing stalled in the ancestor, nothing stalled here.
func (g Group) Meter(parent *Meter) (*Meter, error) { return g.newMeter(parent, nil) }

// newMeter opens the files whose v2 names are in only, or all files if only is nil. Files that
// exist only on v1 are selected by controller name.
func (g Group) newMeter(parent *Meter, only []string) (*Meter, error) {
	m := &Meter{group: g, parent: parent, buf: make([]byte, 4096), usage: unknownUsage}
	err := m.open(only)
	if err == nil && len(m.files) == 0 {
		err = fmt.Errorf("read usage of cgroup %s: %w", g, fs.ErrNotExist)
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

func (m *Meter) open(only []string) error {
	for _, g := range gauges {
		dir, name := m.group.unified(), g.v2
		if g.v1 != "" {
			if v1Dir := m.group.v1(g.controller); v1Dir != "" {
				dir, name = v1Dir, g.v1
			}
		}
		if dir == "" || name == "" || only != nil && !slices.Contains(only, cmp.Or(g.v2, g.controller)) {
			continue
		}
		fd, err := open(path.Join(dir, name), unix.O_RDONLY)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		parse, unchanged := g.parse, g.unchanged
		if dir != m.group.unified() && g.parseV1 != nil {
			parse = g.parseV1
		}
		m.files = append(m.files, gauge{fd: fd, name: path.Join(dir, name), parse: parse, unchanged: unchanged})
	}
	return nil
}

// fullReadInterval is the number of readings between those that read every file.
const fullReadInterval = 8

// Read reads the cgroup's files. Memory is always current. Some values may be up to seven
// readings old: limits, a peak above the highest usage seen, whether the host has swap, and,
// for an idle cgroup, the process count, Unreclaimable and bytes written back late.
func (m *Meter) Read() (Usage, error) {
	first := m.now.IsZero()
	m.now, m.prevCPU = time.Now(), m.usage.CPU
	if m.cycle == 0 {
		m.noSwap = !hasSwap()
	}
	for _, g := range m.files {
		if m.cycle != 0 && g.unchanged != nil && g.unchanged(m) {
			continue
		}
		if err := m.read(g); err != nil {
			return Usage{}, err
		}
	}
	if m.usage.MemoryPeak >= 0 {
		m.usage.MemoryPeak = max(m.usage.MemoryPeak, m.usage.Memory)
	}
	m.usage.Unreclaimable = min(m.usage.Unreclaimable, m.usage.Memory)
	m.cycle = (m.cycle + 1) % fullReadInterval
	if first { // spreads the full readings of many Meters over time
		m.cycle = m.files[0].fd % fullReadInterval
	}
	return m.usage, nil
}

func (m *Meter) read(g gauge) error {
	n, err := unix.Pread(g.fd, m.buf, 0)
	for n == len(m.buf) { // io.stat on a host with many devices
		m.buf = make([]byte, 2*len(m.buf))
		n, err = unix.Pread(g.fd, m.buf, 0)
	}
	switch {
	case isRemoved(err):
		return fmt.Errorf("read usage of cgroup %s: %w", m.group, fs.ErrNotExist)
	case isNotSupported(err): // pressure was disabled at boot
	case err != nil:
		return fmt.Errorf("read %s: %w", g.name, err)
	default:
		g.parse(m, m.buf[:n])
	}
	return nil
}

// hasSwap reports whether the host has swap. It returns true if sysinfo(2) fails.
func hasSwap() bool {
	var info unix.Sysinfo_t
	return unix.Sysinfo(&info) != nil || info.Totalswap > 0
}

// Close closes the descriptors.
func (m *Meter) Close() error {
	var errs []error
	for _, g := range m.files {
		errs = append(errs, unix.Close(g.fd))
	}
	m.files = nil
	return errors.Join(errs...)
}
