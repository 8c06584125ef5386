package dns

import (
	"net"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/bubble"
)

const outageName = "web.prod.www.dewar.internal."

// setStatus reports a status as the master does, and fires the timers that are due.
func (f *fixture) setStatus(t *fsm.Task, status fsm.Status) {
	f.Helper()
	f.apply(fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: status}})
	f.apply(fsm.Event{Woken: &fsm.Woken{}})
}

func TestUnreachableTasksStayUntilAnotherServes(t *testing.T) {
	f := newFixture(t)
	tasks := f.run("www/prod/web", 3)
	f.report(tasks[2], false)
	f.setStatus(tasks[2], fsm.TaskPartitioned)
	f.setStatus(tasks[0], fsm.TaskPartitioned)
	f.check(outageName, dns.TypeA, "NOERROR", ipOf(1))

	f.setStatus(tasks[1], fsm.TaskPartitioned)
	if status := f.state.Tasks[tasks[1].ID].Status; status != fsm.TaskLost {
		t.Fatalf("the task is %s, want LOST", status)
	}
	f.check(outageName, dns.TypeA, "NOERROR", ipOf(0), ipOf(1))
	f.check("1."+outageName, dns.TypeA, "NOERROR", ipOf(1))
	f.apply(fsm.Event{Killed: &fsm.Killed{Job: "www/prod/web", Instances: []int{1}}})
	target := taskLabel(tasks[0]) + ".0." + outageName
	f.check("_http._tcp."+outageName, dns.TypeSRV, "NOERROR", "0 1 31000 "+target)
	f.check(target, dns.TypeA, "NOERROR", ipOf(0))

	replacement := f.state.ActiveTasksOf(tasks[0].Slot())[0]
	f.assign(replacement, "spare", ipOf(9))
	f.report(replacement, false)
	f.check(outageName, dns.TypeA, "NOERROR", ipOf(0))
	f.report(replacement, true)
	f.check(outageName, dns.TypeA, "NOERROR", ipOf(9))
	f.setStatus(replacement, fsm.TaskFailed)
	f.check(outageName, dns.TypeA, "NOERROR", "SOA")
}

func TestUnreachableTaskLeavesWhenItIsGone(t *testing.T) {
	f := newFixture(t)
	only := f.create("www/prod/web", 1, func(j *task.Job) { j.PartitionPolicy.Reschedule = false })[0]
	f.assign(only, "host0", ipOf(0))
	f.report(only, true)
	f.setStatus(only, fsm.TaskPartitioned)
	f.check(outageName, dns.TypeA, "NOERROR", ipOf(0))
	f.setStatus(only, fsm.TaskLost)
	f.check(outageName, dns.TypeA, "NOERROR", "SOA")
}

// pipeListener accepts the connections that are sent on it.
type pipeListener struct {
	net.Listener
	conns chan net.Conn
	stop  <-chan struct{}
}

func (l pipeListener) Close() error { return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.stop:
		return nil, net.ErrClosed
	}
}

func TestStaleNodeRespondsLate(t *testing.T) {
	f := newFixture(t)
	f.run("www/prod/web", 1)
	bubble.Test(t, func(t *testing.T) {
		listener := pipeListener{conns: make(chan net.Conn), stop: t.Context().Done()}
		server, err := Listen(f, Config{Listener: listener})
		if err != nil {
			t.Fatal(err)
		}
		go server.Serve(t.Context())
		near, far := net.Pipe()
		defer near.Close()
		listener.conns <- far
		for _, c := range []struct {
			age, delay time.Duration
			loading    bool
			records    int
		}{
			{age: 0, records: 1},
			{age: 200 * time.Millisecond, records: 1},
			{age: time.Hour, delay: 300 * time.Millisecond, records: 1},
			{loading: true, delay: 300 * time.Millisecond},
		} {
			f.age.Store(int64(c.age))
			f.loading.Store(c.loading)
			resp, delay, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(outageName, dns.TypeA), &dns.Conn{Conn: near})
			if err != nil || delay != c.delay || len(resp.Answer) != c.records {
				t.Errorf("%+v: got %v after %v (%v)", c, resp, delay, err)
			}
		}
	})
}
