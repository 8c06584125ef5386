package status

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// simulator simulates the environment of a task, and records its statuses.
type simulator struct {
	request    taskinfo.Request
	m          *machine.Machine
	now        int64
	lastStatus mesos.TaskStatus
	out        strings.Builder
}

const zeroBoot = int64(time.Hour) // boot time at 0s

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// command runs one command, and returns the statuses that it causes.
func (s *simulator) command(line string) string {
	s.out.Reset()
	c := language.MustParse(line)
	switch c.Verb {
	case "task-info":
		var info mesos.TaskInfo
		name := "../taskinfo/testdata/" + c.Args[0]
		if err := json.Unmarshal(must(os.ReadFile(name+".json")), &info); err != nil {
			panic(err)
		}
		data, err := os.ReadFile(name + ".data")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			panic(err)
		}
		info.Data = data
		s.begin(&info)
	case "task":
		data := []byte(`{"version":1,"task":` + c.Args[0] + `}`)
		s.begin(&mesos.TaskInfo{TaskID: mesos.TaskID{Value: "t"}, Data: data})
	default:
		s.event(c)
	}
	s.settle()
	return s.out.String()
}

func (s *simulator) begin(info *mesos.TaskInfo) {
	s.request = must(taskinfo.Read(info, taskinfo.Host{User: "root"}))
	s.m, s.now = machine.NewForLaunch(&s.request.Launch), zeroBoot
	s.apply(machine.Created{ID: "t", Name: "t", Format: 1})
	s.apply(machine.Attached{Pid: 1, BootID: "b"})
}

func (s *simulator) instant() machine.Instant { return machine.Instant{Boot: s.now, Wall: s.now} }

func (s *simulator) apply(r machine.Record) {
	if err := s.m.Apply(s.instant(), r); err != nil {
		panic(err)
	}
	s.recordStatus()
}

// recordStatus records the task's status if it has changed.
func (s *simulator) recordStatus() {
	status := Status(s.m, s.m.Health().At(s.now), &s.request)
	if !reflect.DeepEqual(status, s.lastStatus) {
		s.lastStatus = status
		fmt.Fprintf(&s.out, "%-5s %s\n", time.Duration(s.now-zeroBoot), formatStatus(&status))
	}
}

func (s *simulator) settle() {
	for {
		decisions := s.m.Decide(s.instant())
		if len(decisions) == 0 {
			return
		}
		for _, d := range decisions {
			s.apply(d.Record)
			if _, clear := d.Action.(machine.Clear); clear {
				s.apply(machine.Cleared{})
			}
		}
	}
}

func (s *simulator) event(c transcript.Command) {
	switch c.Verb {
	case "at":
		until := zeroBoot + int64(must(time.ParseDuration(c.Args[0])))
		for next := s.m.Health().NextChange(s.now); next != 0 && next <= until; next = s.m.Health().NextChange(s.now) {
			s.now = next
			s.recordStatus()
		}
		s.now = until
	case "kill":
		d := must(s.m.HandleRequest(parseKill(c)))
		s.apply(d.Record)
	case "disk-exceeded":
		s.apply(machine.DiskExceeded{Used: 3 << 30, Allowed: 1 << 30})
	case "denied":
		s.apply(machine.Denied{Reason: c.Options["reason"]})
	case "probe":
		s.probe(c)
	case "started":
		s.apply(machine.Started{RunID: s.run(c.Args[0]), Pid: 5, Start: 5})
	case "exit", "dies", "unstartable", "lost":
		s.apply(s.m.ExitRecord(s.instant(), s.exit(c)))
	default:
		panic("unknown command " + c.Verb)
	}
}

func parseKill(c transcript.Command) machine.KillRequested {
	r := machine.KillRequested{By: c.Options["by"], Grace: task.Duration(time.Minute), Lose: c.Has("lose"), Reason: c.Options["reason"]}
	switch {
	case c.Has("KILL"):
		r.By = ByAgentKill
	case c.Has("SHUTDOWN"):
		r.By = ByAgentShutdown
	case c.Has("recovery"):
		r.By = ByRecovery
	case c.Has("completion"):
		r.By = ByCompletion
	}
	return r
}

func (s *simulator) run(process string) task.RunID {
	p, _ := s.m.Process(process)
	return task.RunID{Process: process, Run: p.Runs - 1}
}

func (s *simulator) exit(c transcript.Command) machine.Exit {
	e := machine.Exit{RunID: s.run(c.Args[0]), At: s.instant(), Tail: c.Options["tail"]}
	if run, _ := s.m.Run(e.RunID); run.Stop != nil {
		e.Signals = []int{run.Stop.Signal.Number()}
	}
	switch c.Verb {
	case "exit":
		status := must(strconv.Atoi(c.Args[1]))
		e.Exit = &status
	case "dies":
		e.Signal = task.Signal(c.Args[1]).Number()
	case "lost":
		e.Lost = "the shim died"
	default:
		e.Error = c.Options["error"]
	}
	if c.Has("oom") {
		e.OOM = &machine.OOM{Limit: machine.LevelTask, Bytes: 64 << 20, Kills: 1}
	}
	return e
}

func (s *simulator) probe(c transcript.Command) {
	process, name, own := strings.Cut(c.Args[0], "/")
	id, run := machine.CheckID{Process: process, Check: name}, 0
	if own {
		run = s.run(process).Run
	} else {
		id = machine.CheckID{Check: process}
	}
	code, _ := strconv.Atoi(c.Options["code"])
	r, ok := s.m.EvaluateResults(id, run, machine.ProbeResult{At: s.instant(), Outcome: judge.Outcome(c.Args[1]), Reason: c.Options["reason"], Code: code})
	if ok {
		s.apply(r)
	}
}

// formatStatus formats a status: its state and reason, and then one indented line for each other field.
func formatStatus(s *mesos.TaskStatus) string {
	lines := []string{s.State.String()}
	if s.Reason != nil {
		lines[0] += " " + s.Reason.String()
	}
	if s.Healthy != nil {
		lines = append(lines, fmt.Sprintf("healthy=%v", *s.Healthy))
	}
	if s.CheckStatus != nil {
		lines = append(lines, "check="+string(must(json.Marshal(s.CheckStatus))))
	}
	for _, l := range s.Labels.GetLabels() {
		lines = append(lines, l.Key+"="+l.GetValue())
	}
	for _, r := range s.Limitation.GetResources() {
		lines = append(lines, fmt.Sprintf("limitation=%s:%v", r.Name, r.Scalar.Value))
	}
	if s.Message != nil {
		lines = append(lines, "message="+*s.Message)
	}
	return strings.Join(lines, "\n        ")
}
