package main

import (
	"errors"
	"fmt"
	"net"
	"time"

	answer "github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// These are the names of the measurement and its rows.
const (
	thousandChecks = "1,000 HTTP checks at 1 Hz"
	bareCalls      = "bare system calls"
)

const checksPerSecond = 1000 // checks, and so requests per second

// measureChecks lets a task's supervisor check a server, with a new connection for
// each check, and then measures the same requests with system calls alone.
func measureChecks(b *bench) (rows []Row, err error) {
	address, stop, err := b.startHealthServer()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	rows = append(newRows("%", dewarRow, bareCalls),
		Row{By: "dewar, memory", Unit: "MB"}, Row{By: "dewar, p99 of lateness", Unit: "ms"}, Row{By: "dewar, descriptors", Unit: ""})
	for range min(b.times, 3) {
		us, err := b.measureSupervisorProbes(address)
		if err != nil {
			return nil, err
		}
		bare, err := b.measureBareProbes(address)
		if err != nil {
			return nil, err
		}
		for i, v := range []float64{us.core, bare, us.memory, us.late, us.files} {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

// duration returns how long to measure.
func (b *bench) duration() time.Duration {
	if b.quick {
		return 2 * time.Second
	}
	return 20 * time.Second
}

// probeCost is the cost of the checks for the whole supervisor, including its state
// machine and journal.
type probeCost struct {
	core   float64 // percent of one core
	memory float64 // MB more than for the same task without checks
	late   float64 // delay at the start of attempts, 99th percentile, in ms
	files  float64 // increase of the number of open descriptors while measuring
}

func (b *bench) measureSupervisorProbes(address string) (a probeCost, err error) {
	plain, err := b.startCheckedTask(address, 0)
	if err != nil {
		return probeCost{}, err
	}
	time.Sleep(b.settleTime())
	without, _, err := plain.supervisorUsage()
	if err = errors.Join(err, plain.kill()); err != nil {
		return probeCost{}, err
	}
	r, err := b.startCheckedTask(address, checksPerSecond)
	if err != nil {
		return probeCost{}, err
	}
	defer func() { err = errors.Join(err, r.kill()) }()
	time.Sleep(b.duration() / 2) // until the checks are spread over the interval and the journal has its usual size
	start := time.Now()
	before, files, err := r.supervisorUsage()
	if err != nil {
		return probeCost{}, err
	}
	time.Sleep(b.duration())
	after, filesAfter, err := r.supervisorUsage()
	if err != nil {
		return probeCost{}, err
	}
	a.core = after.minus(before.cpuUse).ticks / time.Since(start).Seconds() // a tick is 10 ms
	a.files = float64(filesAfter - files)
	a.memory = after.pss - without.pss
	a.late, err = r.lateness()
	return a, err
}

// startCheckedTask starts a task with one sleeping process that has this many checks.
func (b *bench) startCheckedTask(address string, checks int) (*runningTask, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	p := process{Name: "p", Argv: []string{"sleep", "3600"}}
	for i := range checks {
		p.Checks = append(p.Checks, check{
			Name: fmt.Sprintf("c%d", i), HTTP: map[string]string{"port": port}, Interval: "1s", Timeout: "1s", Action: "none",
		})
	}
	r, err := b.newRun(taskFile{Name: "watched", Processes: []process{p}})
	if err != nil {
		return nil, err
	}
	if out, err := r.command("--detach").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("dewar run --detach: %w\n%s", err, out)
	}
	return r, nil
}

// used is the work and the memory of a process.
type used struct {
	cpuUse
	memoryUsage
}

// supervisorUsage returns what the task's supervisor has used, and its number of open
// descriptors.
func (t *runningTask) supervisorUsage() (u used, files int, err error) {
	_, supervisorPid, err := t.pids()
	if err != nil {
		return used{}, 0, err
	}
	if u.cpuUse, err = readCPUUse(supervisorPid); err != nil {
		return used{}, 0, err
	}
	u.memoryUsage, err = readMemory(supervisorPid)
	return u, countEntries(fmt.Sprintf("/proc/%d/fd", supervisorPid)), err
}

// settledResults is how many of a check's recorded results come from the time after the
// checks were spread: the last may be ten seconds old.
const settledResults = 10

// lateness returns the 99th percentile, in milliseconds, of the delays with which the
// recorded attempts began.
func (t *runningTask) lateness() (float64, error) {
	v, err := taskdir.Read(t.dir())
	if err != nil {
		return 0, err
	}
	var late []float64
	ok, last := 0, machine.ProbeResult{}
	for _, c := range v.State.Processes[0].Checks {
		var start []time.Duration
		for _, a := range c.Results[max(0, len(c.Results)-settledResults):] {
			if a.Outcome == answer.OK {
				ok++
			} else {
				last = a
			}
			start = append(start, time.Duration(a.At.Boot-a.Latency))
		}
		late = append(late, delays(start, time.Second)...)
	}
	if 2*ok < len(late) || len(late) < checksPerSecond { // a busy host may fail some
		return 0, fmt.Errorf("got %d responses, %d successful; example: %s: %s", len(late), ok, last.Outcome, last.Reason)
	}
	return quantile(late, 0.99), nil
}

// delays returns by how many milliseconds each time is late. The times should be whole
// intervals apart; the most punctual one counts as 0.
func delays(at []time.Duration, interval time.Duration) (late []float64) {
	if len(at) == 0 {
		return nil
	}
	offsets := make([]time.Duration, len(at))
	minOffset := time.Duration(0)
	for i := range at {
		since := at[i] - at[0]
		offsets[i] = since - since.Round(interval)
		minOffset = min(minOffset, offsets[i])
	}
	for _, offset := range offsets {
		late = append(late, float64(offset-minOffset)/1e6)
	}
	return late
}
