package supervisor

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// starve returns a task with a healthy server that may not fail once, and has hardly
// any processor time. The task has a tenth of a processor, for which other processes in
// it compete with a higher priority. For this span other programs also use all
// processors of the machine.
func starve(t *testing.T, span time.Duration, change func(live *task.Check)) *world {
	t.Helper()
	needGroups(t, "cpu")
	span += 2 * patience // until the test is over
	stress, seconds := needs.Program(t, "stress-ng"), fmt.Sprintf("%.0fs", span.Seconds())
	web := serving(t, time.Second, time.Second, 0)
	change(&web.Checks[0])
	web.Cmdline = fmt.Sprintf(`(until [ -e "$HOME/go" ]; do sleep 0.1; done; exec %s --cpu 8 --timeout %s) & exec nice -n 19 "%s"`, stress, seconds, strings.Join(web.Argv, `" "`))
	web.Argv = nil
	spec := tasks(web)
	spec.Resources = &task.Resources{CPU: 0.1, CPUHard: 0.1}
	w := newWorld(t, spec)
	w.start()
	w.untilVerdict("live", judge.Healthy)

	others := exec.Command(stress, "--cpu", "0", "--timeout", seconds) // 0: as many as there are processors
	if err := others.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := others.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		others.Wait() // its status says that it got the signal
	})
	group := w.tree().Process("web")
	was, err := group.Contention()
	if err != nil {
		t.Fatal(err)
	}
	w.write(w.sandbox("go"), "")
	w.until("it wants for time", func() bool {
		is, err := group.Contention()
		return err == nil && is.Since(was).Starvation(time.Second) != ""
	})
	return w
}

// A server that lacks processor time is not killed for that.
func TestCheckStarved(t *testing.T) {
	span := 3 * time.Second
	if soak.Promised(t, 0, 1) > 0 {
		span = 4 * time.Minute
	}
	w := starve(t, span, func(*task.Check) {})
	w.until("it did not answer in time", func() bool { return w.over() || w.doubts("live") > 0 })
	time.Sleep(span) // this is what is tested
	soak.Note(t, "stress-ng on all processors, and in a task with a tenth of one, for "+span.String(), w.doubts("live"), "a healthy server that did not answer in time was not killed")
	if w.over() {
		t.Fatalf("it was killed: %s", w.state().Reason)
	}
	w.ask(control.PathKill, `{"grace":0}`, 200)
	w.finished()
}

// A server that lacks processor time and really hangs is killed within the time that
// dewar inspect says.
func TestCheckStarvedHung(t *testing.T) {
	check := task.DefaultCheck()
	if soak.Promised(t, 0, 1) == 0 {
		check.MaxInconclusive, check.InconclusiveFor = 3, task.Duration(2*time.Second)
	}
	borne := time.Duration(check.InconclusiveFor)
	var said task.Detection
	w := starve(t, borne, func(live *task.Check) {
		live.MaxInconclusive, live.InconclusiveFor = check.MaxInconclusive, check.InconclusiveFor
		said = live.Detection()
	})
	pause(t, w.state().Processes[0].Last().Pid)
	begin := shim.BootTime()
	time.Sleep(borne) // it cannot be over sooner
	s := w.finished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "it was inconclusive") {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
	answers := w.answers("web")
	took, most := time.Duration(answers[len(answers)-1].At.Boot-begin), time.Duration(said.Running+said.Starved)
	soak.Note(t, "SIGSTOP to a server, with stress-ng on all processors and in its task, which has a tenth of one", 1,
		fmt.Sprintf("killed after %v; dewar inspect says %v at most", took.Round(time.Second), most.Round(time.Second)))
	for _, a := range answers {
		most += time.Duration(a.Missed) * time.Second // the supervisor was late itself
	}
	if took > most {
		t.Errorf("it took %v, more than %v", took, most)
	}
}

// doubts returns how many answers to a check were inconclusive so far.
func (w *world) doubts(check string) (n int) {
	for _, e := range w.entries() {
		if a, ok := e.Record.(machine.Answered); ok && a.Check == check {
			for _, one := range a.Answers {
				if one.Outcome == judge.Inconclusive {
					n++
				}
			}
		}
	}
	return n
}
