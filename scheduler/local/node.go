package local

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// node is a scheduler. It is a separate process, so that it can be killed.
type node struct {
	process *exec.Cmd
	killed  atomic.Bool   // we have killed it
	log     string        // path of its log file
	done    chan struct{} // closed when it has ended
}

// startNode starts a scheduler, which continues with the state of the last one. Tasks run
// as our user.
func (c *Cluster) startNode() (*node, error) {
	n := &node{log: filepath.Join(c.c.Dir, "scheduler.log"), done: make(chan struct{})}
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	n.process = exec.Command(c.c.Scheduler,
		"--master", c.mesos.Master(), "--listen", c.address, "--url", c.URL(), "--dir", filepath.Join(c.c.Dir, "scheduler"), "--name", "local",
		"--tokens", filepath.Join(c.c.Dir, tokensName), "--credential", filepath.Join(c.c.Dir, credentialName),
		"--mesos-root", filepath.Join(c.c.Dir, "{host}"), "--observers", "local",
		"--shim", c.c.Shim, "--executor", c.c.Executor, "--executor-user", c.user, "--executor-option=--execute-as-user="+c.user)
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "DEWAR_") { // these variables are meant for other schedulers
			n.process.Env = append(n.process.Env, v)
		}
	}
	n.process.Stderr = log
	// In its own process group it does not receive the SIGINT of ^C.
	n.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := n.process.Start(); err != nil {
		return nil, fmt.Errorf("start a scheduler: %w", err)
	}
	go func() {
		_ = n.process.Wait() // ProcessState has the result
		close(n.done)
		if !n.killed.Load() {
			c.c.OnChange(n.fault().Error(), c.Agents())
		}
	}()
	return n, nil
}

// ready waits until the scheduler answers.
func (n *node) ready(ctx context.Context, url string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-n.done:
			cancel(n.fault())
		case <-ctx.Done():
		}
	}()
	c := client.Client{URLs: []string{url}, Patience: time.Minute}
	if err := c.Do(ctx, "GET", "/leader", nil, &v1.Health{}); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// fault returns an error that says why the scheduler ended unexpectedly.
func (n *node) fault() error {
	said, err := os.ReadFile(n.log)
	if err != nil {
		return err
	}
	lines := bytes.Split(bytes.TrimSpace(said), []byte("\n"))
	return fmt.Errorf("the scheduler has ended, %v: %s", n.process.ProcessState, lines[len(lines)-1])
}

// kill ends the scheduler with SIGKILL, and waits for it.
func (n *node) kill() error {
	n.killed.Store(true)
	if err := n.process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill the scheduler: %w", err)
	}
	<-n.done
	return nil
}
