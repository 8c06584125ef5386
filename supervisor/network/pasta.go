package network

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// pastaTimeout limits how long pasta may take to start or to die.
const pastaTimeout = 20 * time.Second

// pasta identifies a pasta process, as stored in the "network" file.
type pasta struct {
	Pid       int    `json:"pid"`
	Start     uint64 `json:"start"`
	Boot      string `json:"boot"`
	Namespace string `json:"namespace"`

	exited chan struct{}
}

func stateFilePath(dir task.Dir) string { return filepath.Join(string(dir), "network") }

// loadPasta returns a task's pasta process, or nil if none is running.
func loadPasta(dir task.Dir) *pasta {
	var p pasta
	data, _, err := safefile.Read(string(dir), stateFilePath(dir), stateFileSize)
	if err != nil || json.Unmarshal(data, &p) != nil {
		return nil
	}
	if boot, err := proc.BootID(); err != nil || boot != p.Boot || !p.alive() {
		return nil
	}
	return &p
}

// stateFileSize is the fixed size of the "network" file. It is overwritten in place, which
// works even on a full disk.
const stateFileSize = 256

func (p *pasta) save(dir task.Dir) error {
	stat, statErr := proc.ReadStat(p.Pid)
	boot, bootErr := proc.BootID()
	p.Start = stat.Start
	p.Boot = boot
	data, err := json.Marshal(p)
	if err := errors.Join(statErr, bootErr, err); err != nil {
		return err
	}
	f, err := os.OpenFile(stateFilePath(dir), os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%-*s\n", stateFileSize-1, data)
	return errors.Join(err, f.Close())
}

func (p *pasta) alive() bool { return p.Pid > 1 && proc.Alive(p.Pid, p.Start) }

// done returns a channel that is closed when the process exits, or nil if p is nil.
func (p *pasta) done() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.exited
}

// wait waits for the process to exit, and reaps it if it is a child of this process.
func (p *pasta) wait(ctx context.Context) error {
	err := client.WaitForExit(ctx, p.Pid)
	if stat, statErr := proc.ReadStat(p.Pid); err == nil && statErr == nil && stat.Start == p.Start {
		_, _ = syscall.Wait4(p.Pid, nil, syscall.WNOHANG, nil) // otherwise the shim reaps it
	}
	return err
}

// Pid returns the PID of a task's pasta process, or 0 if none is running.
func Pid(dir task.Dir) int {
	if p := loadPasta(dir); p != nil {
		return p.Pid
	}
	return 0
}

// Kill kills a task's pasta process, if any, and returns when its ports are free.
func Kill(ctx context.Context, dir task.Dir) error {
	p := loadPasta(dir)
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pastaTimeout)
	defer cancel()
	err := syscall.Kill(p.Pid, syscall.SIGKILL)
	if err == nil || err == syscall.ESRCH {
		err = p.wait(ctx)
	}
	if err != nil {
		return fmt.Errorf("stop pasta (pid %d): %w", p.Pid, err)
	}
	return nil
}

func (k *Keeper) watch(ctx context.Context, p *pasta) {
	p.exited = make(chan struct{})
	k.pasta = p
	k.wg.Go(func() {
		if err := p.wait(ctx); err == nil {
			close(p.exited)
		} else if ctx.Err() == nil {
			k.Log("pasta will not be restarted if it exits: %v", err)
		}
	})
}

// start starts pasta for the namespace of a process and waits until it is ready.
func (k *Keeper) start(ctx context.Context, pid int, namespace string) error {
	program, err := Check()
	if err == nil {
		err = k.checkPorts()
	}
	if err != nil {
		return err
	}
	cmd := pastaCommand(program, options{ports: k.Ports, privateUsers: k.PrivateUsers, resolver: readResolver()})
	cmd.Env = []string{"DEWAR_TASK_ID=" + k.TaskID, "HOME=" + k.Dir.Sandbox()} // the markers that client.KillOrphans looks for
	p := &pasta{Namespace: namespace}
	if _, err := p.start(ctx, cmd, pid, func() error { return p.save(k.Dir) }); err != nil {
		return fmt.Errorf("start pasta: %w", err)
	}
	k.watch(ctx, p)
	if len(k.Ports) > 0 {
		if warning := LoopbackWarning(ctx, program); warning != "" {
			k.Log("warning: %s", warning)
		}
	}
	return cmd.Process.Release()
}

// start runs a pastaCommand for the namespaces of process pid, and returns pasta's first messages
// once it is ready. It calls beforeExec when p.Pid is known and pasta has not yet been executed.
func (p *pasta) start(ctx context.Context, cmd *exec.Cmd, pid int, beforeExec func() error) (messages string, err error) {
	for _, kind := range []string{"net", "user"} {
		f, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", pid, kind))
		if err != nil {
			return "", err
		}
		defer f.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	out, err := cmd.StderrPipe()
	if err != nil {
		return "", err
	}
	defer out.Close()
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	defer in.Close()
	p.Pid = cmd.Process.Pid
	if err = beforeExec(); err == nil {
		_, err = io.WriteString(in, "\n")
	}
	if err == nil {
		messages, err = p.waitReady(ctx, out)
	}
	if err != nil {
		_ = cmd.Process.Kill() // it may have exited already
		return "", fmt.Errorf("%w (%v)", err, cmd.Wait())
	}
	return messages, nil
}

// waitReady reads pasta's output until it prints its PID, which signals that setup is complete.
func (p *pasta) waitReady(ctx context.Context, out io.ReadCloser) (messages string, err error) {
	ctx, cancel := context.WithTimeout(ctx, pastaTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { out.Close() })()
	var output []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		const maxLines = 3 // a usage message may follow
		if line := lines.Text(); line == strconv.Itoa(p.Pid) {
			return strings.Join(output, "; "), nil
		} else if len(output) < maxLines && !strings.HasSuffix(line, "to syslog") {
			output = append(output, line)
		}
	}
	return "", errors.Join(ctx.Err(), fmt.Errorf("output: %q", strings.Join(output, "; ")))
}

// checkPorts verifies that the host ports are free, because pasta ignores ports that it cannot
// bind.
func (k *Keeper) checkPorts() error {
	for port := range k.Ports {
		l, err := net.Listen("tcp", ":"+strconv.Itoa(port))
		if err != nil {
			return fmt.Errorf("publish port %d: %w; choose another port", port, err)
		}
		// A child that is being forked shares the socket and would keep the port bound.
		if raw, err := l.(*net.TCPListener).SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
		}
		l.Close()
	}
	return nil
}
