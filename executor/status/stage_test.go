package status

import (
	"cmp"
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
)

// stage simulates the environment of a task, and records its statuses.
type stage struct {
	order taskinfo.Request
	m     *machine.Machine
	now   int64
	told  mesos.TaskStatus
	out   strings.Builder
}

const curtain = int64(time.Hour) // boot time at 0s

// words are the words of a line: after the verb come arguments, and options as name=value, in which
// underscores stand for spaces.
type words struct {
	args    []string
	options map[string]string
}

func split(line string) words {
	w := words{options: map[string]string{}}
	for _, word := range strings.Fields(line) {
		if name, value, ok := strings.Cut(word, "="); ok && len(w.args) > 0 {
			w.options[name] = strings.ReplaceAll(value, "_", " ")
		} else {
			w.args = append(w.args, word)
		}
	}
	return w
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// command runs a line: "order NAME" uses one of the TaskInfos of package order, "task" a Dewar task
// as JSON.
func (s *stage) command(line string) string {
	s.out.Reset()
	switch verb, rest, _ := strings.Cut(line, " "); verb {
	case "order":
		var info mesos.TaskInfo
		name := "../taskinfo/testdata/" + rest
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
		data := []byte(`{"version":1,"task":` + rest + `}`)
		s.begin(&mesos.TaskInfo{TaskID: mesos.TaskID{Value: "t"}, Data: data})
	default:
		s.event(split(line))
	}
	s.settle()
	return s.out.String()
}

func (s *stage) begin(info *mesos.TaskInfo) {
	s.order = must(taskinfo.Read(info, taskinfo.Place{User: "root"}))
	s.m, s.now = machine.New(s.order.Launch.Task), curtain
	s.apply(machine.Created{ID: "t", Name: "t", Format: 1})
	s.apply(machine.TakenUp{Pid: 1, BootID: "b"})
}

func (s *stage) instant() machine.Instant { return machine.Instant{Boot: s.now, Wall: s.now} }

func (s *stage) apply(r machine.Record) {
	if err := s.m.Apply(s.instant(), r); err != nil {
		panic(err)
	}
	s.tell()
}

// tell records the task's status if it has changed.
func (s *stage) tell() {
	status := Status(s.m, &s.order)
	if !reflect.DeepEqual(status, s.told) {
		s.told = status
		fmt.Fprintf(&s.out, "%-5s %s\n", time.Duration(s.now-curtain), show(&status))
	}
}

func (s *stage) settle() {
	for {
		decisions := s.m.Decide(s.instant())
		if len(decisions) == 0 {
			return
		}
		for _, d := range decisions {
			s.apply(d.Record)
			if _, clear := d.Act.(machine.Clear); clear {
				s.apply(machine.Cleared{})
			}
		}
	}
}

func (s *stage) event(w words) {
	switch w.args[0] {
	case "at":
		s.now = curtain + int64(must(time.ParseDuration(w.args[1])))
	case "kill":
		by := map[string]string{"KILL": ByAgentKill, "SHUTDOWN": ByAgentShutdown, "recovery": ByRecovery, "completion": ByCompletion}[w.args[1]]
		d := must(s.m.Ask(machine.KillAsked{By: cmp.Or(by, w.options["by"]), Grace: task.Duration(time.Minute), Lose: w.options["lose"] != "", Reason: w.options["reason"]}))
		s.apply(d.Record)
	case "overdisk":
		s.apply(machine.OverDisk{Used: 3 << 30, Allowed: 1 << 30})
	case "denied":
		s.apply(machine.Denied{Reason: w.options["why"]})
	case "answer":
		s.answer(w)
	case "started":
		s.apply(machine.Started{RunID: s.run(w.args[1]), Pid: 5, Start: 5})
	case "exit", "dies", "unstartable", "lost":
		s.apply(s.m.Judge(s.instant(), s.exit(w)))
	default:
		panic("there is no command " + w.args[0])
	}
}

func (s *stage) run(process string) task.RunID {
	p, _ := s.m.Process(process)
	return task.RunID{Process: process, Run: p.Runs - 1}
}

func (s *stage) exit(w words) machine.Exit {
	e := machine.Exit{RunID: s.run(w.args[1]), At: s.instant(), Tail: w.options["tail"]}
	if run, _ := s.m.Run(e.RunID); run.Stop != nil {
		e.Signals = []int{run.Stop.Signal.Number()}
	}
	switch w.args[0] {
	case "exit":
		status := must(strconv.Atoi(w.args[2]))
		e.Exit = &status
	case "dies":
		e.Signal = task.Signal(w.args[2]).Number()
	case "lost":
		e.Lost = "the shim died"
	default:
		e.Error = w.options["why"]
	}
	if w.options["oom"] != "" {
		e.OOM = &machine.OOM{Limit: machine.LevelTask, Bytes: 64 << 20, Kills: 1}
	}
	return e
}

// answer handles "answer web/liveness fail code=500 reason=no"; a check of the task itself has no
// process.
func (s *stage) answer(w words) {
	process, name, own := strings.Cut(w.args[1], "/")
	id, run := machine.CheckID{Process: process, Check: name}, 0
	if own {
		run = s.run(process).Run
	} else {
		id = machine.CheckID{Check: process}
	}
	code, _ := strconv.Atoi(w.options["code"])
	r, ok := s.m.Consider(id, run, machine.Answer{At: s.instant(), Outcome: judge.Outcome(w.args[2]), Reason: w.options["reason"], Code: code})
	if ok {
		s.apply(r)
	}
}

// show formats a status as one line.
func show(s *mesos.TaskStatus) string {
	said := s.State.String()
	if s.Reason != nil {
		said += " " + s.Reason.String()
	}
	if s.Healthy != nil {
		said += fmt.Sprintf(" healthy=%v", *s.Healthy)
	}
	if s.CheckStatus != nil {
		said += " check=" + string(must(json.Marshal(s.CheckStatus)))
	}
	for _, l := range s.Labels.GetLabels() {
		said += " " + l.Key + "=" + l.GetValue()
	}
	for _, r := range s.Limitation.GetResources() {
		said += fmt.Sprintf(" limitation=%s:%v", r.Name, r.Scalar.Value)
	}
	if s.Message != nil {
		said += ": " + *s.Message
	}
	return said
}
