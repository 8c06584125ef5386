package local

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Do carries out an order and returns what was done:
//
//	kill-agent N         kills the agent and all of its processes, as when its machine fails
//	freeze-agent N       stops all activity of the agent; its tasks keep running
//	return-agent N       ends either of these
//	restart-scheduler    kills the scheduler, and starts another one with its state
func (c *Cluster) Do(order string) (said string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ready {
		return "", errors.New("the cluster is starting or ending")
	}
	words := strings.Fields(order)
	switch {
	case len(words) == 1 && words[0] == "restart-scheduler":
		said, err = c.restart()
	case len(words) == 2:
		said, err = c.injectFault(words[0], words[1])
	default:
		err = fmt.Errorf("nothing can be done with %q", order)
	}
	if err == nil {
		c.c.OnChange(said, slices.Clone(c.agents))
	}
	return said, err
}

func (c *Cluster) restart() (string, error) {
	if err := c.node.kill(); err != nil {
		return "", err
	}
	if err := c.renewToken(); err != nil {
		return "", err
	}
	was := c.node.process.Process.Pid
	n, err := c.startNode()
	if err != nil {
		return "", err
	}
	c.node = n
	return fmt.Sprintf("the scheduler (process %d) is killed, and another one started", was), nil
}

func (c *Cluster) injectFault(verb, number string) (string, error) {
	n, err := strconv.Atoi(number)
	if err != nil || n < 1 || n > len(c.agents) {
		return "", fmt.Errorf("there is no agent %s: they are 1 to %d", number, len(c.agents))
	}
	i, a := n-1, &c.agents[n-1]
	thaw, frozen := c.thaw[i]
	said, state := "", Up
	switch verb {
	case "kill-agent":
		if a.State == Killed {
			return "", fmt.Errorf("%s is dead already", a.Host)
		}
		err, state, said = c.mesos.LoseMachine(i), Killed, "dies, with all that runs there"
	case "freeze-agent":
		if a.State != Up {
			return "", fmt.Errorf("%s is %s already", a.Host, a.State)
		}
		c.thaw[i] = c.mesos.Freeze(i)
		state, said = Frozen, "does not answer any more; what runs there runs on"
	case "return-agent":
		switch {
		case frozen:
			thaw()
			said = "answers again"
		case a.State == Killed:
			err, said = c.mesos.StartAgent(i), "is back, empty"
		default:
			return "", fmt.Errorf("%s is not away", a.Host)
		}
	default:
		return "", fmt.Errorf("nothing is called %s", verb)
	}
	if err != nil {
		return "", err
	}
	if verb != "freeze-agent" {
		delete(c.thaw, i)
	}
	a.State, a.Since = state, time.Now()
	return a.Host + " " + said, nil
}
