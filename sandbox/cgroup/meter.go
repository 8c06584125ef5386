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

// Meter reads one group's usage repeatedly. It keeps the kernel's files open, at most MeterFiles
// descriptors, because opening costs five times as much as reading, and skips files whose values
// cannot have changed. It is for use by one goroutine.
type Meter struct {
	group  Group
	within *Meter
	files  []gauge
	buf    []byte
	usage  Usage

	turn      int               // counts calls of Read; at 0 everything is read
	ran       time.Duration     // CPU time at the previous reading
	swapless  bool              // the machine has no swap
	now       time.Time         // time of this reading
	asked     [stalls]time.Time // when each pressure was last read
	waited    [stalls]int64     // total time that processes waited, in microseconds
	lastStall [stalls]time.Time // when that was last seen to grow
}

// MeterFiles is the largest number of descriptors that a Meter holds.
const MeterFiles = 14

// gauge is an open file and the function that reads its values.
type gauge struct {
	fd        int
	name      string
	learn     func(*Meter, []byte)
	unchanged func(*Meter) bool // says that the file need not be read now; nil: it is always read
}

// Meter opens the group's files. The error is fs.ErrNotExist if the group does not exist.
//
// within is the Meter of a group above, and must be read before this one each time: if no process
// in that group waited for memory, none in this group did. It may be nil.
func (g Group) Meter(within *Meter) (*Meter, error) { return g.meter(within, nil) }

// meter opens the files with these names on v2, or with none all. Those that only v1 has go by the name
// of their controller.
func (g Group) meter(within *Meter, only []string) (*Meter, error) {
	m := &Meter{group: g, within: within, buf: make([]byte, 4096), usage: unknownUsage}
	err := m.open(only)
	if err == nil && len(m.files) == 0 {
		err = fmt.Errorf("read the usage of group %s: %w", g, fs.ErrNotExist)
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

func (m *Meter) open(only []string) error {
	for _, one := range gauges {
		dir, name := m.group.unified(), one.v2
		if one.v1 != "" {
			if at := m.group.v1(one.controller); at != "" {
				dir, name = at, one.v1
			}
		}
		if dir == "" || name == "" || only != nil && !slices.Contains(only, cmp.Or(one.v2, one.controller)) {
			continue
		}
		fd, err := open(path.Join(dir, name), unix.O_RDONLY)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		learn, rests := one.learn, one.rests
		if name == one.v1 && one.learnV1 != nil {
			learn = one.learnV1
		}
		m.files = append(m.files, gauge{fd: fd, name: path.Join(dir, name), learn: learn, unchanged: rests})
	}
	return nil
}

// seldom is the number of readings of which one reads everything.
const seldom = 8

// Read reads the group's files. Memory is as current as the kernel keeps it. Some values may be up
// to seven readings old: limits, a peak above the highest use that was read, whether the machine
// has swap, and, for a group in which no process has run, the number of processes and the bytes
// that the kernel writes late.
func (m *Meter) Read() (Usage, error) {
	first := m.now.IsZero()
	m.now, m.ran = time.Now(), m.usage.CPU
	if m.turn == 0 {
		m.swapless = !hasSwap()
	}
	for _, one := range m.files {
		if m.turn != 0 && one.unchanged != nil && one.unchanged(m) {
			continue
		}
		if err := m.read(one); err != nil {
			return Usage{}, err
		}
	}
	if m.usage.MemoryPeak >= 0 {
		m.usage.MemoryPeak = max(m.usage.MemoryPeak, m.usage.Memory)
	}
	m.turn = (m.turn + 1) % seldom
	if first { // spreads the full readings of many Meters over time
		m.turn = m.files[0].fd % seldom
	}
	return m.usage, nil
}

func (m *Meter) read(one gauge) error {
	n, err := unix.Pread(one.fd, m.buf, 0)
	for n == len(m.buf) { // io.stat of a machine with many devices
		m.buf = make([]byte, 2*len(m.buf))
		n, err = unix.Pread(one.fd, m.buf, 0)
	}
	switch {
	case gone(err):
		return fmt.Errorf("read the usage of group %s: %w", m.group, fs.ErrNotExist)
	case unsupported(err): // pressure, where it was switched off at boot
	case err != nil:
		return fmt.Errorf("read %s: %w", one.name, err)
	default:
		one.learn(m, m.buf[:n])
	}
	return nil
}

// hasSwap says whether the machine has swap. It is true if the kernel cannot be asked.
func hasSwap() bool {
	var info unix.Sysinfo_t
	return unix.Sysinfo(&info) != nil || info.Totalswap > 0
}

// Close closes the descriptors.
func (m *Meter) Close() error {
	var all []error
	for _, one := range m.files {
		all = append(all, unix.Close(one.fd))
	}
	m.files = nil
	return errors.Join(all...)
}
