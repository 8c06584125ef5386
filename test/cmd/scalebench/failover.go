package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/test/support/ports"
)

const nodeCount = 3

// failover measures how long there is no leader after the leader of three nodes is
// killed, until another one has recorded a decision. The nodes start with the state in
// a backup.
func failover(o options, backup string) (took time.Duration, err error) {
	firstPort, release, err := ports.Reserve(nodeCount)
	if err != nil {
		return 0, err
	}
	defer release()
	address := func(node int) string { return fmt.Sprint("127.0.0.1:", firstPort+node) }
	var nodes []*child
	defer func() {
		for _, n := range nodes {
			err = errors.Join(err, n.kill())
		}
	}()
	for i := range nodeCount {
		args := []string{address(i), "-join", address(0)}
		if i == 0 {
			args = []string{address(i), "-restore", backup}
		}
		n, err := start("node", append([]string{"-dir", filepath.Join(o.dir, fmt.Sprint("node", i)), "-tasks", fmt.Sprint(o.tasks), "-bind"}, args...)...)
		if err != nil {
			return 0, err
		}
		nodes = append(nodes, n)
		if err := n.wait("ready"); err != nil {
			return 0, err
		}
	}
	for _, n := range nodes[1:] {
		if err := n.wait("joined"); err != nil {
			return 0, err
		}
	}
	start := time.Now()
	if err := nodes[0].kill(); err != nil {
		return 0, err
	}
	launched := make(chan error, 2)
	for _, n := range nodes[1:] {
		go func() { launched <- n.wait("acted") }()
	}
	err = <-launched
	return time.Since(start), err
}

// child is this program in another mode: see main.
type child struct {
	cmd    *exec.Cmd
	stdin  io.Closer // its standard input
	stdout *bufio.Scanner
	dead   bool
}

func start(as string, args ...string) (*child, error) {
	cmd := exec.Command("/proc/self/exe", append([]string{as}, args...)...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &child{cmd: cmd, stdin: in, stdout: bufio.NewScanner(out)}, cmd.Start()
}

// wait reads the child's output until it prints a word.
func (c *child) wait(word string) error {
	for c.stdout.Scan() {
		if strings.HasPrefix(c.stdout.Text(), word) {
			return nil
		}
	}
	return fmt.Errorf("a child has ended before it said %q: %w", word, errors.Join(c.stdout.Err(), io.ErrUnexpectedEOF))
}

func (c *child) kill() error {
	if c.dead {
		return nil
	}
	c.dead = true
	if err := c.cmd.Process.Kill(); err != nil {
		return err
	}
	if err := c.cmd.Wait(); c.cmd.ProcessState.Exited() {
		return fmt.Errorf("a node exited unexpectedly: %w", err)
	}
	return nil
}
