package executor

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	mesostime "github.com/mesos/mesos-go/api/v1/lib/time"

	"github.com/dewarhq/dewar/executor/agent"
	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// TokenName is the variable with which an executor authenticates to its agent. No other program may
// have it: a caller that has read the environment must remove it there, because the processes that
// we start inherit the environment.
const TokenName = taskinfo.TokenName

// FromEnv reads what an agent tells its executor, from an environment in the format of os.Environ:
// the task's directory, the agent's address, and the rules of the session. The error lists
// everything that is wrong.
func FromEnv(environ []string) (Config, error) {
	e := env{vars: make(map[string]string, len(environ))}
	for _, v := range environ {
		name, value, _ := strings.Cut(v, "=")
		e.vars[name] = value
	}
	c := Config{
		Agent: agent.FromEnvironment(func(name string) string { return e.vars[name] }),
		Rules: session.Rules{
			Executor:   e.vars["MESOS_EXECUTOR_ID"],
			Checkpoint: e.boolean("MESOS_CHECKPOINT"),
			Recovery:   e.duration("MESOS_RECOVERY_TIMEOUT"),
			Backoff:    e.duration("MESOS_SUBSCRIPTION_BACKOFF_MAX"),
			Shutdown:   e.duration("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD"),
		},
	}
	e.text("MESOS_FRAMEWORK_ID")
	e.text("MESOS_EXECUTOR_ID")
	if c.Agent.Socket == "" && c.Agent.Endpoint == "" {
		e.text("MESOS_AGENT_ENDPOINT")
	}
	e.text("MESOS_DIRECTORY")
	c.Supervisor.Dir = task.Dir(shim.ContainerDir(environ))
	delete(e.vars, TokenName)
	c.Place = taskinfo.Place{Env: e.vars}
	if err := errors.Join(e.faults...); err != nil {
		return Config{}, fmt.Errorf("read what the Mesos agent says in the environment: %w", err)
	}
	return c, nil
}

type env struct {
	vars   map[string]string
	faults []error
}

func (e *env) text(name string) string {
	if e.vars[name] == "" {
		e.faults = append(e.faults, fmt.Errorf("%s is not set", name))
	}
	return e.vars[name]
}

func (e *env) boolean(name string) bool {
	value := e.vars[name]
	if value == "" {
		return false
	}
	is, err := strconv.ParseBool(value)
	if err != nil {
		e.faults = append(e.faults, fmt.Errorf("%s is %s, which is neither 1 nor 0", name, task.Quote(value)))
	}
	return is
}

// duration reads a duration as Mesos writes it, such as 5secs or 1.5mins. An empty value is 0.
func (e *env) duration(name string) time.Duration {
	value := e.vars[name]
	if value == "" {
		return 0
	}
	d, err := mesostime.ParseDuration(value)
	if err != nil || d < 0 {
		e.faults = append(e.faults, fmt.Errorf("%s is %s, which is no length of time, as 5secs", name, task.Quote(value)))
	}
	return d
}
