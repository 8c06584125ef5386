package main

import (
	"context"
	"fmt"
	"os"

	"github.com/dewarhq/dewar/executor"
	"github.com/dewarhq/dewar/supervisor"
)

// runForAgent runs the task that the Mesos agent sends.
func runForAgent(s settings, supervisorConfig supervisor.Config) error {
	c, err := executor.FromEnv(os.Environ())
	if err != nil {
		return fmt.Errorf("%w: %w", supervisor.ErrMisuse, err)
	}
	if err := os.Unsetenv(executor.TokenName); err != nil {
		return fmt.Errorf("forget the agent's token: %w", err)
	}
	c.Supervisor = supervisorConfig
	c.Agent.JSON, c.Announce = s.json, s.announce
	c.Place.Hostname, c.Place.Defaults = s.hostname, s.defaults
	c.Place.Env["DEWAR_PATH"] = s.path
	return executor.Run(context.Background(), c)
}
