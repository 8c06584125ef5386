package machine

import (
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// commandLine is a command with its plain arguments and its options.
type commandLine struct {
	verb    string
	args    []string
	options map[string]string
}

func parseCommand(line string) commandLine {
	c := language.MustParse(line)
	return commandLine{verb: c.Verb, args: c.Args, options: c.Options}
}

func (c commandLine) has(arg string) bool { return slices.Contains(c.args, arg) }

func (c commandLine) int(name string, fallback int) int {
	if v, ok := c.options[name]; ok {
		n, err := strconv.Atoi(v)
		if err != nil {
			panic(err)
		}
		return n
	}
	return fallback
}

// resources returns the limits among the options, in bytes.
func (c commandLine) resources() task.Resources {
	size := func(name string) task.Size { return task.Size(c.int(name, 0)) }
	return task.Resources{RAM: size("ram"), RAMSoft: size("ram_soft"), Swap: size("swap"), Pids: c.int("pids", 0), Disk: size("disk"), CPUSet: c.options["cpuset"]}
}

// optionalResources returns the limits among the options, nil if there are none.
func (c commandLine) optionalResources() *task.Resources {
	if r := c.resources(); r != (task.Resources{}) {
		return &r
	}
	return nil
}

func (c commandLine) duration(name string, fallback task.Duration) task.Duration {
	if v, ok := c.options[name]; ok {
		return mustParseDuration(v)
	}
	return fallback
}

func mustParseDuration(text string) task.Duration {
	d, err := task.ParseDuration(text)
	if err != nil {
		panic(err)
	}
	return d
}

func parseProcess(w commandLine) task.Process {
	p := task.DefaultProcess()
	p.Name = w.args[0]
	p.Cmdline = w.options["cmdline"]
	p.Daemon, p.Ephemeral, p.Final, p.Leave = w.has("daemon"), w.has("ephemeral"), w.has("final"), w.has("leave")
	p.StayUp = w.has("stay_up")
	p.MaxFailures = w.int("max_failures", 1)
	p.Resources = w.optionalResources()
	p.MinDuration = w.duration("min_duration", p.MinDuration)
	p.ReadyTimeout = w.duration("ready_timeout", p.ReadyTimeout)
	p.StopTimeout = w.duration("stop_timeout", p.StopTimeout)
	p.MaxRuntime = w.duration("max_runtime", 0)
	if v, ok := w.options["stop_signal"]; ok {
		p.StopSignal = task.Signal(v)
	}
	if v, ok := w.options["stop_to"]; ok {
		p.StopTo = task.StopTo(v)
	}
	if _, ok := w.options["pre_stop"]; ok {
		p.PreStop = &task.PreStop{Cmdline: "bye", Timeout: w.duration("pre_stop", 0)}
	}
	if v, ok := w.options["backoff"]; ok {
		maxDelay, reset, _ := strings.Cut(v, "/")
		p.Backoff = &task.Backoff{Max: mustParseDuration(maxDelay), Reset: mustParseDuration(reset)}
	}
	if v, ok := w.options["after"]; ok {
		for _, e := range strings.Split(v, ",") {
			part := strings.Split(e+"::", ":")
			p.After = append(p.After, task.Edge{Process: part[0], When: task.When(part[1]), OnLost: task.OnLost(part[2])})
		}
	}
	return p
}
