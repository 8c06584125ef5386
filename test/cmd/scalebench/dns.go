package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	dewardns "github.com/dewarhq/dewar/scheduler/dns"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	queriedJob       = "queried"
	queriedInstances = 3
	queriesPerSecond = 10_000
	maxInFlight      = 200 // fits into the socket buffers
)

// queryDNS measures the DNS server alone, and then placements with and without queries.
func (s *scenario) queryDNS() (err error) {
	server, err := dewardns.Listen(s.store, dewardns.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- server.Serve(ctx) }()
	defer func() {
		stop()
		err = errors.Join(err, <-served)
	}()

	small := s.newService(queriedJob, queriedInstances)
	if err := s.place(small); err != nil {
		return err
	}
	name := queriedJob + "." + small.Job.Environment + "." + small.Job.Role + "." + dewardns.DefaultDomain + "."
	if err := whileQuerying(server.Addr(), name, 0, func() error { time.Sleep(3 * time.Second); return nil }); err != nil {
		return err
	}
	size := max(1, s.options.tasks/10)
	for i, rate := range []int{0, queriesPerSecond, 0, queriesPerSecond, 0, queriesPerSecond} {
		created := s.newService("placed"+strconv.Itoa(i), size)
		measure := func() error {
			return s.measure(fmt.Sprintf("%d tasks are placed at %d DNS queries/s", size, rate), func() error { return s.place(created) })
		}
		if rate == 0 {
			err = measure()
		} else {
			err = whileQuerying(server.Addr(), name, rate, measure)
		}
		if err := errors.Join(err, s.kill(fsm.KeyOf(&created.Job))); err != nil {
			return err
		}
	}
	return s.kill(fsm.KeyOf(&small.Job))
}

func (s *scenario) newService(name string, size int) *fsm.Created {
	created := jobs(options{agents: s.options.agents, jobs: 1, tasks: size})[0].Created
	created.Job.Name = name
	return created
}

// place creates a job and runs until all of its instances are RUNNING.
func (s *scenario) place(created *fsm.Created) error {
	if _, err := s.record([]fsm.Event{{At: s.now, Created: created}}); err != nil {
		return err
	}
	return s.run(func(state *fsm.State) bool {
		return state.Counts(fsm.KeyOf(&created.Job))[fsm.TaskRunning] == created.Job.Instances
	})
}

func (s *scenario) kill(key fsm.Key) error {
	if _, err := s.record([]fsm.Event{{At: s.now, Killed: &fsm.Killed{Job: key}}}); err != nil {
		return err
	}
	return s.run(func(state *fsm.State) bool {
		for range state.ActiveTasks(key) {
			return false
		}
		return true
	})
}

// whileQuerying calls fn while another process sends queries, and prints that process's result.
func whileQuerying(address, name string, rate int, fn func() error) error {
	querier, err := start("query", address, name, strconv.Itoa(rate))
	if err != nil {
		return err
	}
	err = errors.Join(querier.wait("ready"), fn(), querier.stdin.Close(), querier.wait("DNS"))
	fmt.Printf("  %s\n", querier.stdout.Text())
	return errors.Join(err, querier.cmd.Wait())
}

// sendQueries is that process. It sends rate queries a second, or as many as are answered if rate
// is 0, until its standard input ends.
func sendQueries(address, name, rateText string) error {
	rate, err := strconv.Atoi(rateText)
	if err != nil {
		return err
	}
	query, err := new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()
	if err != nil {
		return err
	}
	conn, err := net.Dial("udp", address)
	if err != nil {
		return err
	}
	var answered atomic.Int64
	inFlight, failed := make(chan struct{}, maxInFlight), make(chan error, 2)
	go func() { failed <- readAnswers(conn, inFlight, &answered) }()
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		failed <- err
	}()
	fmt.Println("ready")
	begin := time.Now()
	for sent := 0; ; sent++ {
		if rate > 0 && sent%20 == 0 {
			time.Sleep(time.Until(begin.Add(time.Duration(sent) * time.Second / time.Duration(rate))))
		}
		select {
		case err := <-failed:
			fmt.Printf("DNS answers %.0f queries a second\n", float64(answered.Load())/time.Since(begin).Seconds())
			return err
		case inFlight <- struct{}{}:
		}
		if _, err := conn.Write(query); err != nil {
			return err
		}
	}
}

// readAnswers counts responses, and fails at one without records.
func readAnswers(conn net.Conn, inFlight <-chan struct{}, answered *atomic.Int64) error {
	const answerCountOffset = 7 // of the low byte in the header
	buf := make([]byte, dns.MinMsgSize)
	for {
		if _, err := conn.Read(buf); err != nil {
			return err
		}
		if buf[answerCountOffset] == 0 {
			return errors.New("a DNS response has no records")
		}
		answered.Add(1)
		<-inFlight
	}
}
