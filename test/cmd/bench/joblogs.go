package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"
)

const (
	jobLogs      = "job logs of 100 instances"
	firstLineRow = "dewar, first line"
	followersRow = "scheduler, added by 100 followers"

	logJobKey = "bench/test/logs"

	// Each instance of logJob prints 1,000 lines, and then one per second.
	logJob = `jobs: [{role: bench, environment: test, name: logs, cluster: local, service: true, instances: 100, task: {
  resources: {cpu: 0.05, ram: 32MB, disk: 16MB},
  processes: [{name: p, cmdline: "seq -f 'line %g of the backlog' 1000; exec 3<> <(:); while :; do echo line $((++n)); read -t 1 -u 3; done"}]}}]`
)

// localCluster is a running "dewar local".
type localCluster struct {
	b   *bench
	cmd *exec.Cmd
	dir string
	url string
}

func (b *bench) startLocalCluster() (*localCluster, error) {
	dir, err := b.dir()
	if err != nil {
		return nil, err
	}
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return nil, err
	}
	defer output.Close()
	c := &localCluster{b: b, dir: filepath.Join(dir, "cluster")}
	c.cmd = b.dewar("local", "--listen", "127.0.0.1:0", "--dir", c.dir)
	c.cmd.Stdout, c.cmd.Stderr = output, output
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	address := regexp.MustCompile(`(http://127\.0\.0\.1:[1-9]\d*)\D`)
	err = waitFor("the local cluster has started", time.Minute, func() bool {
		text, _ := os.ReadFile(output.Name()) // an error causes the timeout
		if match := address.FindSubmatch(text); match != nil {
			c.url = string(match[1])
		}
		return c.url != ""
	})
	if err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

func (c *localCluster) stop() error {
	return errors.Join(c.cmd.Process.Signal(syscall.SIGTERM), c.cmd.Wait())
}

// job returns a "dewar job" command for the cluster.
func (c *localCluster) job(args ...string) *exec.Cmd {
	return c.b.dewar(append([]string{"job", "--scheduler", c.url}, args...)...)
}

func (c *localCluster) schedulerPid() (int, error) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		if cmdline, err := os.ReadFile(file); err == nil && bytes.Contains(cmdline, []byte("--dir\x00"+c.dir+"/scheduler\x00")) {
			return strconv.Atoi(filepath.Base(filepath.Dir(file)))
		}
	}
	return 0, errors.Join(errors.New("the local cluster has no scheduler"), err)
}

func measureJobLogs(b *bench) (rows []Row, err error) {
	c, err := b.startLocalCluster()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	file := filepath.Join(c.dir, "../job.yaml")
	if err := os.WriteFile(file, []byte(logJob), 0o644); err != nil {
		return nil, err
	}
	if _, err := timed(c.job("create", "--wait", file)); err != nil {
		return nil, err
	}
	time.Sleep(b.settleTime())
	firstLine := Row{By: firstLineRow, Unit: "ms"}
	for range b.times {
		start := time.Now()
		f, err := c.follow()
		if err != nil {
			return nil, err
		}
		_, err = f.output.ReadString('\n')
		firstLine.Values = append(firstLine.Values, float64(time.Since(start))/1e6)
		f.stop()
		if err != nil {
			return nil, fmt.Errorf("read the first line: %w", err)
		}
	}
	added, err := c.measureFollowers(100, 4*b.settleTime())
	return []Row{firstLine, {By: followersRow, Unit: "MB", Values: []float64{added}}}, err
}

// logFollower is a running "dewar job logs --follow".
type logFollower struct {
	cmd    *exec.Cmd
	output *bufio.Reader
}

func (c *localCluster) follow() (*logFollower, error) {
	cmd := c.job("logs", "--follow", logJobKey)
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &logFollower{cmd, bufio.NewReader(output)}, cmd.Start()
}

func (f *logFollower) stop() {
	_ = f.cmd.Process.Kill() // fails only if it has exited
	_ = f.cmd.Wait()         // reports the signal
}

// measureFollowers returns by how many MB n followers raise the scheduler's peak memory, until a
// while after each has printed a line. Every second follower then stops reading.
func (c *localCluster) measureFollowers(n int, duration time.Duration) (float64, error) {
	pid, err := c.schedulerPid()
	if err != nil {
		return 0, err
	}
	status := fmt.Sprintf("/proc/%d/status", pid)
	before, err := kilobytes(status, "VmRSS")
	if err != nil {
		return 0, err
	}
	var followers []*logFollower
	for range n {
		f, err := c.follow()
		if err != nil {
			return 0, err
		}
		defer f.stop()
		followers = append(followers, f)
	}
	for i, f := range followers {
		if _, err := f.output.ReadString('\n'); err != nil {
			return 0, fmt.Errorf("read the first line: %w", err)
		}
		if i%2 == 0 {
			go func() { _, _ = io.Copy(io.Discard, f.output) }() // until stop closes the pipe
		}
	}
	time.Sleep(duration)
	peak, err := kilobytes(status, "VmHWM")
	return (peak - before) / 1024, err
}
