package executor

import (
	"strings"
	"testing"
	"time"
)

// environ returns the variables that a real agent sets (docs of 1.11), with changes: NAME=value, or
// NAME alone to remove one.
func environ(changes ...string) []string {
	vars := []string{
		"MESOS_FRAMEWORK_ID=f", "MESOS_EXECUTOR_ID=x", "MESOS_DIRECTORY=/d", "MESOS_SANDBOX=/d", "MESOS_AGENT_ENDPOINT=127.0.0.1:5051",
		"MESOS_CHECKPOINT=1", "MESOS_RECOVERY_TIMEOUT=15mins", "MESOS_SUBSCRIPTION_BACKOFF_MAX=2secs",
		"MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=5secs", TokenEnv + "=secret", "LANG=C",
	}
	for _, c := range changes {
		name, _, set := strings.Cut(c, "=")
		for i := 0; i < len(vars); i++ {
			if strings.HasPrefix(vars[i], name+"=") {
				vars = append(vars[:i], vars[i+1:]...)
			}
		}
		if set {
			vars = append(vars, c)
		}
	}
	return vars
}

func TestFromEnv(t *testing.T) {
	c, err := FromEnv(environ())
	if err != nil {
		t.Fatal(err)
	}
	r := c.Rules
	if r.Executor != "x" {
		t.Errorf(`Executor = %q, want "x"`, r.Executor)
	}
	if !r.Checkpoint {
		t.Error("Checkpoint = false, want true")
	}
	if r.Recovery != 15*time.Minute {
		t.Errorf("Recovery = %v, want %v", r.Recovery, 15*time.Minute)
	}
	if r.Backoff != 2*time.Second {
		t.Errorf("Backoff = %v, want %v", r.Backoff, 2*time.Second)
	}
	if r.Shutdown != 5*time.Second {
		t.Errorf("Shutdown = %v, want %v", r.Shutdown, 5*time.Second)
	}
	if c.Agent.Endpoint != "127.0.0.1:5051" {
		t.Errorf(`Agent.Endpoint = %q, want "127.0.0.1:5051"`, c.Agent.Endpoint)
	}
	if c.Agent.Token != "secret" {
		t.Errorf(`Agent.Token = %q, want "secret"`, c.Agent.Token)
	}
	if c.Agent.FrameworkID != "f" {
		t.Errorf(`Agent.FrameworkID = %q, want "f"`, c.Agent.FrameworkID)
	}
	if c.Agent.ExecutorID != "x" {
		t.Errorf(`Agent.ExecutorID = %q, want "x"`, c.Agent.ExecutorID)
	}
	if c.Agent.Secure {
		t.Error("Agent.Secure = true, want false")
	}
	if c.Supervisor.Dir != "/d" || c.Host.Env["LANG"] != "C" || c.Host.Env[TokenEnv] != "" {
		t.Errorf("unexpected supervisor config or host: %+v, %+v", c.Supervisor, c.Host)
	}
}

func TestFromEnvErrors(t *testing.T) {
	for name, c := range map[string]struct {
		changes []string
		want    []string // all in one error; none: no error
	}{
		"no checkpointing":   {changes: []string{"MESOS_CHECKPOINT", "MESOS_RECOVERY_TIMEOUT", "MESOS_SUBSCRIPTION_BACKOFF_MAX"}},
		"domain socket only": {changes: []string{"MESOS_AGENT_ENDPOINT", "MESOS_DOMAIN_SOCKET=/run/agent.sock"}},
		"multiple errors": {
			changes: []string{"MESOS_FRAMEWORK_ID", "MESOS_DIRECTORY=", "MESOS_AGENT_ENDPOINT", "MESOS_RECOVERY_TIMEOUT=soon", "MESOS_CHECKPOINT=perhaps", "MESOS_SUBSCRIPTION_BACKOFF_MAX=-1secs"},
			want:    []string{"MESOS_FRAMEWORK_ID is not set", "MESOS_DIRECTORY is not set", "MESOS_AGENT_ENDPOINT is not set", `invalid MESOS_RECOVERY_TIMEOUT "soon"`, `invalid MESOS_CHECKPOINT "perhaps"`, "invalid MESOS_SUBSCRIPTION_BACKOFF_MAX"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := FromEnv(environ(c.changes...))
			if (err == nil) != (len(c.want) == 0) {
				t.Fatalf("got error %v, want %q", err, c.want)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q does not contain %q", err, want)
				}
			}
		})
	}
}
