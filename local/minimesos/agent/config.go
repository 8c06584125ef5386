package agent

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// Config configures an agent. The zero value of each field means Mesos' default.
type Config struct {
	WorkDir    string // required; the state of an earlier agent in it is reused
	Hostname   string // default localhost
	Resources  []mesos.Resource
	Attributes []mesos.Attribute

	// Server serves the agent's API. If it is nil, the agent starts one whose port stays the
	// same across restarts. If it has a Unix socket, executors are configured to use the
	// socket.
	Server *wire.Server

	// Token is a secret. If it is set, each executor gets a token that is derived from
	// it, and must send it with each call.
	Token string

	// Cgroup is the cgroup below which each container gets its own cgroup, as with the linux
	// launcher. Zero means no cgroups, as with the posix launcher.
	Cgroup cgroupmgr.Group

	// LeafCgroups selects the layout of Clusterd on cgroup v2. A container's limits, including
	// memory, are set on Cgroup/ID, and its processes run in Cgroup/ID/leaf. Start fails if there
	// is any other cgroup below Cgroup in the unified hierarchy, which is required.
	LeafCgroups bool

	// Isolators imitates --isolation=cgroups/cpu,cgroups/mem,namespaces/pid --cgroups_enable_cfs. Each
	// container gets a CPU quota, a PID namespace, and a memory limit at which it is destroyed. That
	// requires Cgroup, and executors that run as root.
	Isolators bool

	// Environment is added to the environment of every executor. The executor's own
	// variables take precedence.
	Environment map[string]string

	// CommandExecutor is the command of the executor for tasks with only a command, and for
	// groups with the default executor. Without it such tasks are rejected.
	CommandExecutor *mesos.CommandInfo

	RegistrationTimeout   time.Duration // time for a new executor to subscribe; default 1 min
	ReregistrationTimeout time.Duration // time for executors to resubscribe after an agent restart; default 2 s
	ShutdownGrace         time.Duration // time for an executor to shut down, unless its ExecutorInfo overrides it; default 5 s
	RecoveryTimeout       time.Duration // how long executors wait for an agent to come back; default 15 min
	RetryMin              time.Duration // initial delay before an update is resent; default 10 s
	RetryMax              time.Duration // the delay doubles with each retry, up to this maximum; default 10 min
	Heartbeat             time.Duration // interval of heartbeats to executors; default 30 min
	GCDelay               time.Duration // time from the exit of a container until its directory is removed; default 1 week

	Log  func(format string, args ...any) // may be nil
	Warn func(format string, args ...any) // for files that a user must remove; the default is Log
}

// withDefaults applies the defaults from mesos-agent's flags and src/slave/constants.hpp.
func (c Config) withDefaults() (Config, error) {
	if c.WorkDir == "" {
		return c, errors.New("an agent requires a work directory")
	}
	c.Hostname = cmp.Or(c.Hostname, "localhost")
	c.RegistrationTimeout = cmp.Or(c.RegistrationTimeout, time.Minute)
	c.ReregistrationTimeout = cmp.Or(c.ReregistrationTimeout, 2*time.Second)
	c.ShutdownGrace = cmp.Or(c.ShutdownGrace, 5*time.Second)
	c.RecoveryTimeout = cmp.Or(c.RecoveryTimeout, 15*time.Minute)
	c.RetryMin = cmp.Or(c.RetryMin, 10*time.Second)
	c.RetryMax = max(c.RetryMin, cmp.Or(c.RetryMax, 10*time.Minute))
	c.Heartbeat = cmp.Or(c.Heartbeat, 30*time.Minute)
	c.GCDelay = cmp.Or(c.GCDelay, 7*24*time.Hour)
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	if c.Warn == nil {
		c.Warn = c.Log
	}
	return c, nil
}

// ip returns the agent's address.
func (c Config) ip() string {
	if c.Server == nil {
		return wire.Localhost.String()
	}
	return c.Server.IP.String()
}

// formatDuration formats a duration like Mesos: in the largest unit that fits, or in the next
// smaller one if only that gives a whole number.
func formatDuration(d time.Duration) string {
	units := []struct {
		size time.Duration
		name string
	}{
		{7 * 24 * time.Hour, "weeks"}, {24 * time.Hour, "days"}, {time.Hour, "hrs"}, {time.Minute, "mins"},
		{time.Second, "secs"}, {time.Millisecond, "ms"}, {time.Microsecond, "us"}, {time.Nanosecond, "ns"},
	}
	for i, unit := range units {
		if d < unit.size {
			continue
		}
		if d%unit.size != 0 && d%units[i+1].size == 0 {
			unit = units[i+1]
		}
		return fmt.Sprintf("%.15g%s", float64(d)/float64(unit.size), unit.name)
	}
	return "0ns"
}
