package main

import (
	"errors"
	"fmt"
	"net"
	"time"

	answer "github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// These are the names of the measurement and its rows.
const (
	thousandChecks = "1,000 HTTP checks at 1 Hz"
	ofACore        = "dewar, of a core"
	bareCalls      = "bare system calls"
)

const aSecond = 1000 // checks, and so requests per second

// measureChecks lets a task's supervisor check a server, with a new connection for
// each check, and then measures the same requests with system calls alone.
func measureChecks(b *bench) (rows []Row, err error) {
	address, stop, err := b.startWells()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	rows = append(newRows("%", ours, ofACore, bareCalls),
		Row{By: "dewar, memory", Unit: "MB"}, Row{By: lateness, Unit: "ms"}, Row{By: openFiles, Unit: ""})
	for range min(b.times, 3) {
		us, err := b.supervisorAsks(address)
		if err != nil {
			return nil, err
		}
		bare, err := b.bareAsks(address)
		if err != nil {
			return nil, err
		}
		for i, v := range []float64{us.core, us.core, bare, us.memory, us.late, us.files} {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

// span returns how long to measure.
func (b *bench) span() time.Duration {
	if b.quick {
		return 2 * time.Second
	}
	return 20 * time.Second
}

// asked is the cost of the checks for the whole supervisor, including its state
// machine and journal.
type asked struct {
	core   float64 // per cent of one core
	memory float64 // MB more than for the same task without checks
	late   float64 // delay at the start of attempts, 99th percentile, in ms
	files  float64 // increase of the number of open descriptors while measuring
}

func (b *bench) supervisorAsks(address string) (a asked, err error) {
	plain, err := b.watched(address, 0)
	if err != nil {
		return asked{}, err
	}
	time.Sleep(b.settle())
	without, _, err := plain.supervisorNow()
	if err = errors.Join(err, plain.kill()); err != nil {
		return asked{}, err
	}
	r, err := b.watched(address, aSecond)
	if err != nil {
		return asked{}, err
	}
	defer func() { err = errors.Join(err, r.kill()) }()
	time.Sleep(b.span() / 2) // until the checks are spread over the interval and the journal has its usual size
	begun := time.Now()
	before, files, err := r.supervisorNow()
	if err != nil {
		return asked{}, err
	}
	time.Sleep(b.span())
	after, filesAfter, err := r.supervisorNow()
	if err != nil {
		return asked{}, err
	}
	a.core = after.minus(before.cpuUse).ticks / time.Since(begun).Seconds() // a tick is 10 ms
	a.files = float64(filesAfter - files)
	a.memory = after.pss - without.pss
	a.late, err = r.lateness()
	return a, err
}

// watched starts a task with one sleeping process that has this many checks.
func (b *bench) watched(address string, checks int) (*running, error) {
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
	r, err := b.newRun(graph{Name: "watched", Processes: []process{p}})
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
	weight
}

// supervisorNow returns what the task's supervisor has used, and its number of open
// descriptors.
func (r *running) supervisorNow() (u used, files int, err error) {
	_, brain, err := r.pids()
	if err != nil {
		return used{}, 0, err
	}
	if u.cpuUse, err = readEffort(brain); err != nil {
		return used{}, 0, err
	}
	u.weight, err = weigh(brain)
	return u, count(fmt.Sprintf("/proc/%d/fd", brain)), err
}

// settled is how many of a check's recorded answers come from the time after the
// checks were spread: the last may be ten seconds old.
const settled = 10

// lateness returns the 99th percentile, in milliseconds, of the delays with which the
// recorded attempts began.
func (r *running) lateness() (float64, error) {
	v, err := observer.Read(r.dir())
	if err != nil {
		return 0, err
	}
	var late []float64
	ok, last := 0, machine.Answer{}
	for _, c := range v.State.Processes[0].Checks {
		var begun []time.Duration
		for _, a := range c.Answers[max(0, len(c.Answers)-settled):] {
			if a.Outcome == answer.OK {
				ok++
			} else {
				last = a
			}
			begun = append(begun, time.Duration(a.At.Boot-a.Latency))
		}
		late = append(late, behind(begun, time.Second)...)
	}
	if 2*ok < len(late) || len(late) < aSecond { // a busy machine may fail some
		return 0, fmt.Errorf("of %d answers %d were ok; one was %s: %s", len(late), ok, last.Outcome, last.Reason)
	}
	return quantile(late, 0.99), nil
}

// behind returns by how many milliseconds each time is late. The times should be whole
// intervals apart; the most punctual one counts as 0.
func behind(at []time.Duration, interval time.Duration) (late []float64) {
	if len(at) == 0 {
		return nil
	}
	offs := make([]time.Duration, len(at))
	least := time.Duration(0)
	for i := range at {
		since := at[i] - at[0]
		offs[i] = since - since.Round(interval)
		least = min(least, offs[i])
	}
	for _, off := range offs {
		late = append(late, float64(off-least)/1e6)
	}
	return late
}
