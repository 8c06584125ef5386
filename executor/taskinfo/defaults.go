package taskinfo

import (
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Defaults holds an executor's values for settings that neither the task nor its framework
// specifies. docs/reference/executor-protocol.md describes the effect of the zero value.
type Defaults struct {
	Logger      task.Logger   // for Dewar tasks; zero: task.DefaultLogger
	KeepLogs    bool          // the standard mode of Logger is explicit
	Grace       task.Duration // for a KILL without a kill policy
	User        string        // user of the tasks, instead of their job's role
	PreserveEnv bool          // processes also get the executor's environment
}

// applyLogger sets the default logger on processes that do not configure one.
func (d *Defaults) applyLogger(t *task.Task) {
	if d.Logger == (task.Logger{}) {
		return
	}
	for i := range t.Processes {
		p := &t.Processes[i]
		if p.Logger == task.DefaultLogger() {
			p.Logger = d.Logger
		}
		if d.KeepLogs && p.Logger.Mode == task.LogStandard {
			t.KeepLogs = append(t.KeepLogs, p.Name)
		}
	}
}

// inheritEnv adds the executor's environment to env, except for variables meant for the
// executor itself.
func (d *Defaults) inheritEnv(env, executorEnv map[string]string) {
	if !d.PreserveEnv {
		return
	}
	for name, value := range executorEnv {
		if name == TokenEnv || name == "GOMAXPROCS" || name == "GOGC" || strings.HasPrefix(name, "DEWAR_") {
			continue
		}
		env[name] = value
	}
}
