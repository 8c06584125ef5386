package network

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// patience is how long pasta may take to start, or to die.
const patience = 20 * time.Second

// pasta is a process, as the file network has it.
type pasta struct {
	Pid       int    `json:"pid"`
	Start     uint64 `json:"start"`
	Boot      string `json:"boot"`
	Namespace string `json:"namespace"`

	ended chan struct{}
}

func recordOf(dir task.Dir) string { return filepath.Join(string(dir), "network") }

// recorded returns the pasta of a task, or nil if none lives.
func recorded(dir task.Dir) *pasta {
	var p pasta
	data, _, err := safefile.Read(string(dir), recordOf(dir), recordSize)
	if err != nil || json.Unmarshal(data, &p) != nil {
		return nil
	}
	if boot, err := shim.BootID(); err != nil || boot != p.Boot || !p.alive() {
		return nil
	}
	return &p
}

// recordSize is that of the file, which is overwritten in place: that also works on a full disk.
const recordSize = 256

func (p *pasta) record(dir task.Dir) error {
	stat, errStat := shim.ReadStat(p.Pid)
	boot, errBoot := shim.BootID()
	p.Start, p.Boot = stat.Start, boot
	data, err := json.Marshal(p)
	if err := errors.Join(errStat, errBoot, err); err != nil {
		return err
	}
	f, err := os.OpenFile(recordOf(dir), os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%-*s\n", recordSize-1, data)
	return errors.Join(err, f.Close())
}

func (p *pasta) alive() bool { return p.Pid > 1 && shim.Alive(p.Pid, p.Start) }

// done returns nil if there is no process.
func (p *pasta) done() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.ended
}

// await waits for the end of the process, and reaps it if it is our child.
func (p *pasta) await(ctx context.Context) error {
	err := client.AwaitEnd(ctx, p.Pid)
	if stat, gone := shim.ReadStat(p.Pid); err == nil && gone == nil && stat.Start == p.Start {
		_, _ = syscall.Wait4(p.Pid, nil, syscall.WNOHANG, nil) // otherwise the shim does
	}
	return err
}

// Kill ends the pasta of a task, if it has one, and returns when its ports are free.
func Kill(ctx context.Context, dir task.Dir) error {
	p := recorded(dir)
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := syscall.Kill(p.Pid, syscall.SIGKILL)
	if err == nil || err == syscall.ESRCH {
		err = p.await(ctx)
	}
	if err != nil {
		return fmt.Errorf("end pasta, process %d: %w", p.Pid, err)
	}
	return nil
}

func (k *Keeper) watch(ctx context.Context, p *pasta) {
	k.pasta, p.ended = p, make(chan struct{})
	k.running.Go(func() {
		if err := p.await(ctx); err == nil {
			close(p.ended)
		} else if ctx.Err() == nil {
			k.Log("pasta will not be started again if it ends: %v", err)
		}
	})
}

// gate executes its arguments after a line on stdin, and ends if the supervisor dies before. The
// namespaces become stdin and stdout: pasta drops the capability to open those of another process, and
// need not keep other descriptors.
const gate = `read -r _ && exec "$@" <&3 >&4 3<&- 4<&-`

// start returns when a new pasta serves the namespace of a process.
func (k *Keeper) start(ctx context.Context, inside int, namespace string) error {
	program, err := Check()
	if err == nil {
		err = k.checkPorts()
	}
	if err != nil {
		return err
	}
	cmd := exec.Command("/bin/sh", append([]string{"-c", gate, "sh", program}, k.arguments()...)...)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	cmd.Env = []string{"DEWAR_TASK_ID=" + k.TaskID, "HOME=" + k.Dir.Sandbox()} // as client.KillOrphans finds processes
	for _, kind := range []string{"net", "user"} {
		f, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", inside, kind))
		if err != nil {
			return fmt.Errorf("start pasta: %w", err)
		}
		defer f.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	out, err := cmd.StderrPipe()
	if err != nil {
		return fmt.Errorf("start pasta: %w", err)
	}
	defer out.Close()
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start pasta: %w", err)
	}
	defer in.Close()
	p := &pasta{Pid: cmd.Process.Pid, Namespace: namespace}
	if err = p.record(k.Dir); err == nil {
		_, err = io.WriteString(in, "\n")
	}
	if err == nil {
		err = p.ready(ctx, out)
	}
	if err != nil {
		_ = cmd.Process.Kill() // it may have ended
		return fmt.Errorf("start pasta: %w (%v)", err, cmd.Wait())
	}
	k.watch(ctx, p)
	return cmd.Process.Release()
}

// ready reads pasta's output up to its pid, which it writes when all is set up.
func (p *pasta) ready(ctx context.Context, out io.ReadCloser) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	defer context.AfterFunc(ctx, func() { out.Close() })()
	var said []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		const most = 3 // its usage may follow
		if line := lines.Text(); line == strconv.Itoa(p.Pid) {
			return nil
		} else if len(said) < most && !strings.HasSuffix(line, "to syslog") {
			said = append(said, line)
		}
	}
	return errors.Join(ctx.Err(), fmt.Errorf("it says %q", strings.Join(said, "; ")))
}

// checkPorts tries the machine's ports, because pasta goes on without one that it cannot have.
func (k *Keeper) checkPorts() error {
	for port := range k.Ports {
		l, err := net.Listen("tcp", ":"+strconv.Itoa(port))
		if err != nil {
			return fmt.Errorf("publish port %d: %w; give the task another", port, err)
		}
		// A child that is being forked has the socket too, and would keep the port.
		if raw, err := l.(*net.TCPListener).SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
		}
		l.Close()
	}
	return nil
}

// arguments are those that pasta has had since Debian 12. By default it would publish all that listens
// inside, show the machine's loopback to the task, and give it the machine's address, at which it could
// then not reach other tasks.
func (k *Keeper) arguments() []string {
	args := []string{
		"--foreground", "--quiet", "--stderr", "--pid", "/proc/self/fd/2", "--runas", fmt.Sprintf("%d:%d", os.Geteuid(), os.Getegid()),
		"--config-net", "--ns-ifname", "eth0", "--address", container.Address, "--netmask", "24", "--gateway", container.Gateway,
		"--no-map-gw", "--dns-forward", container.Gateway, "--udp-ports", "none", "--tcp-ns", "none", "--udp-ns", "none",
		"--no-netns-quit", "--netns", "/proc/self/fd/0",
	}
	if k.PrivateUsers {
		args = append(args, "--userns", "/proc/self/fd/1")
	}
	if len(k.Ports) == 0 {
		return append(args, "--tcp-ports", "none")
	}
	// pasta accepts a connection by IPv6 and then resets it if the server listens at 0.0.0.0, as most
	// in images do. Only after a refusal does a client try the IPv4 address of a name.
	at := ""
	if ipv4.haveDefault() {
		at = "0.0.0.0/"
	}
	for _, port := range slices.Sorted(maps.Keys(k.Ports)) {
		args = append(args, "--tcp-ports", fmt.Sprintf("%s%d:%d", at, port, k.Ports[port]))
	}
	return args
}
