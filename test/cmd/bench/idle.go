package main

import (
	"errors"
	"fmt"
	"time"
)

// measureMemory measures the memory of Dewar and the others with n sleeping processes.
func measureMemory(b *bench, n int) ([]Row, error) {
	rows := newRows("MB", dewarRow, "shim", "shim, own", "supervisor", "supervisor, own")
	found := peers()
	for _, p := range found {
		rows = append(rows, Row{By: p.name, Unit: "MB"})
	}
	for range min(b.times, 3) {
		values, err := measureDewarMemory(b, n)
		if err != nil {
			return nil, err
		}
		for _, p := range found {
			mb, err := measurePeerMemory(b, p, n)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", p.name, err)
			}
			values = append(values, mb)
		}
		for i, v := range values {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

func newRows(unit string, names ...string) []Row {
	var rows []Row
	for _, name := range names {
		rows = append(rows, Row{By: name, Unit: unit})
	}
	return rows
}

func measureDewarMemory(b *bench, n int) (values []float64, err error) {
	r, err := b.startSleepers(n)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.kill()) }()
	time.Sleep(b.settleTime())
	shimPid, supervisorPid, err := r.pids()
	if err != nil {
		return nil, err
	}
	shimWeight, err := readMemory(shimPid)
	if err != nil {
		return nil, err
	}
	supervisorWeight, err := readMemory(supervisorPid)
	if err != nil {
		return nil, err
	}
	return []float64{
		shimWeight.plus(supervisorWeight).pss, shimWeight.pss, shimWeight.own, supervisorWeight.pss, supervisorWeight.own,
	}, nil
}

// sleepersOf lets a peer supervise n sleeping processes.
func (b *bench) sleepersOf(p peer, n int) (stop func() error, err error) {
	startedDir, err := b.dir()
	if err != nil {
		return nil, err
	}
	var scripts []string
	for i := range n {
		scripts = append(scripts, fmt.Sprintf(": >%s/%d; exec sleep 3600", startedDir, i))
	}
	if stop, err = p.supervise(b, scripts); err != nil {
		return nil, err
	}
	err = waitFor(fmt.Sprintf("%d processes sleep", n), time.Minute, func() bool { return countEntries(startedDir) == n })
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	return stop, nil
}

func measurePeerMemory(b *bench, p peer, n int) (mb float64, err error) {
	stop, err := b.sleepersOf(p, n)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	time.Sleep(b.settleTime())
	w, err := readMemory(b.markedPids(p.programs)...)
	return w.pss, err
}

// measureIdle measures the work that is done while nothing happens.
func measureIdle(b *bench) ([]Row, error) {
	rows := append(newRows("ticks", "dewar, CPU over 30 s"),
		newRows("switches", "shim, context switches in 10 s", "supervisor, context switches in 10 s")...)
	r, err := b.startSleepers(50)
	if err != nil {
		return nil, err
	}
	values, err := measureDewarIdle(b, r)
	if err = errors.Join(err, r.kill()); err != nil {
		return nil, err
	}
	for i := range rows {
		rows[i].Values = values[i : i+1]
	}
	return rows, nil
}

func measureDewarIdle(b *bench, r *runningTask) ([]float64, error) {
	time.Sleep(b.settleTime())
	shimPid, supervisorPid, err := r.pids()
	if err != nil {
		return nil, err
	}
	if b.quick { // after the short pause of -quick a busy host may not be idle yet
		if err := waitUntilIdle(shimPid, supervisorPid); err != nil {
			return nil, err
		}
	}
	shimShort, shimLong, err := b.watch([]int{shimPid})
	if err != nil {
		return nil, err
	}
	supervisorShort, supervisorLong, err := b.watch([]int{supervisorPid})
	if err != nil {
		return nil, err
	}
	return []float64{shimLong.ticks + supervisorLong.ticks, shimShort.switches, supervisorShort.switches}, nil
}

// waitUntilIdle waits until processes have done nothing for half a second.
func waitUntilIdle(pids ...int) error {
	var last cpuUse
	return waitFor("shim and supervisor have come to rest", 30*time.Second, func() bool {
		before := last
		time.Sleep(500 * time.Millisecond)
		var err error
		last, err = readCPUUse(pids...)
		return err == nil && last == before
	})
}

// watch measures what processes do in 10 s and in 30 s.
func (b *bench) watch(pids []int) (short, long cpuUse, err error) {
	first, rest := 10*time.Second, 20*time.Second
	if b.quick {
		first, rest = time.Second, 100*time.Millisecond
	}
	var at [3]cpuUse
	for i, pause := range []time.Duration{0, first, rest} {
		time.Sleep(pause)
		if at[i], err = readCPUUse(pids...); err != nil {
			return cpuUse{}, cpuUse{}, err
		}
	}
	return at[1].minus(at[0]), at[2].minus(at[0]), nil
}

func (u cpuUse) minus(f cpuUse) cpuUse {
	return cpuUse{u.ticks - f.ticks, u.switches - f.switches}
}
