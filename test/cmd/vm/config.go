package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// config holds the command-line options.
type config struct {
	Cgroup   string
	User     string
	Delegate bool
	Quota    bool
	MiB      int
	CPUs     int
	Nice     int
	Timeout  time.Duration
	Verbose  bool
	Fetch    bool
	Systemd  bool
	Disk     string
	Command  []string
}

// parseFlags parses vm's arguments. The error lists all problems.
func parseFlags(args []string, usage io.Writer) (config, error) {
	var c config
	f := flag.NewFlagSet("vm", flag.ContinueOnError)
	f.SetOutput(usage)
	f.StringVar(&c.Cgroup, "c", "v2", "cgroup mode: v2, v1 or hybrid")
	f.StringVar(&c.User, "user", "root", "user who runs the command")
	f.BoolVar(&c.Delegate, "delegate", false, "delegate the command's cgroup to its user (requires -c v2)")
	f.BoolVar(&c.Quota, "quota", false, "mount file systems with project quotas at /vm/ext4 and /vm/xfs")
	f.IntVar(&c.MiB, "m", 2048, "memory in MiB, allocated on demand")
	f.IntVar(&c.CPUs, "cpus", 2, "number of CPUs, which share one thread of the host")
	// Dewar's timeouts run while a guest waits for a CPU, so it has priority over other tests. One guest
	// cannot starve them, because it uses only one CPU.
	f.IntVar(&c.Nice, "nice", -15, "nice value of the guest on the host")
	f.DurationVar(&c.Timeout, "timeout", 10*time.Minute, "timeout, including the boot")
	f.BoolVar(&c.Verbose, "v", false, "print the elapsed time")
	f.BoolVar(&c.Systemd, "systemd", false, "boot the host's systemd and run the command as a service")
	f.StringVar(&c.Disk, "disk", "", "boot a persistent Debian from the image `FILE`, creating it if necessary; implies -systemd")
	f.BoolVar(&c.Fetch, "fetch", false, "only download and create the guests' files")
	f.Usage = func() {
		fmt.Fprintln(usage, "usage: vm [option]... [--] command [argument]...")
		f.PrintDefaults()
	}
	if err := f.Parse(args); err != nil {
		return c, err
	}
	c.Command = f.Args()
	c.Quota = c.Quota || c.Fetch && c.Disk == ""
	c.Systemd = c.Systemd || c.Disk != ""
	var errs []error
	if !slices.Contains([]string{"v2", "v1", "hybrid"}, c.Cgroup) {
		errs = append(errs, fmt.Errorf("invalid -c %q: expected v2, v1 or hybrid", c.Cgroup))
	}
	if c.Delegate && c.Cgroup != "v2" {
		errs = append(errs, fmt.Errorf("-delegate requires -c v2, not %s", c.Cgroup))
	}
	if c.Disk != "" && (c.Quota || c.User != "root") {
		errs = append(errs, errors.New("-disk cannot be combined with -quota or -user"))
	}
	if c.MiB < 256 {
		errs = append(errs, fmt.Errorf("invalid -m %d: the minimum is 256", c.MiB))
	}
	if c.CPUs < 1 {
		errs = append(errs, fmt.Errorf("invalid -cpus %d: the minimum is 1", c.CPUs))
	}
	if len(c.Command) == 0 && !c.Fetch {
		errs = append(errs, errors.New("no command given"))
	}
	return c, errors.Join(errs...)
}

// baseModules are the kernel modules that every guest has. With the second line, a test can create
// its own disk.
var baseModules = []string{
	"virtio_pci", "virtio_console", "virtiofs", "overlay",
	"null_blk", "loop", "bfq", "ext4", "crc32c_generic",
}

// prepare finds or creates everything that the guest needs.
func (c config) prepare() (m machine, modules []string, j job, err error) {
	if os.Geteuid() != 0 {
		return m, nil, j, errors.New("sharing the host's files with a guest requires root")
	}
	if j, err = c.job(); err != nil {
		return m, nil, j, err
	}
	files, err := openCache()
	if err != nil {
		return m, nil, j, err
	}
	for _, program := range []struct{ name, pkg string }{qemu, virtiofsd} {
		if _, err := findProgram(program.name, program.pkg); err != nil {
			return m, nil, j, err
		}
	}
	m.Systemd = c.Systemd
	if c.Systemd && c.Disk == "" {
		if _, err := os.Stat(systemd); err != nil {
			return m, nil, j, errors.New("systemd is not installed: apt-get install --no-install-recommends systemd dbus")
		}
	}
	m.Cgroup, m.MiB, m.CPUs = c.Cgroup, c.MiB, c.CPUs
	wanted := slices.Clone(baseModules)
	if c.Disk != "" {
		if err := files.ensureDebianDisk(c.Disk); err != nil {
			return m, nil, j, err
		}
		wanted = append(wanted, "virtio_blk", "ext4", "crc32c_generic")
		m.Disk = c.Disk
	}
	if c.Disk == "" && !c.Systemd {
		wanted = append(wanted, "tun", "veth", "bridge")
	}
	if c.Quota {
		wanted = append(wanted, "virtio_blk")
		for _, i := range quotaImages {
			file, err := files.once(i.Type+".img", i.create)
			if err != nil {
				return m, nil, j, err
			}
			wanted = append(wanted, i.modules...)
			m.Disks = append(m.Disks, file)
			j.Disks = append(j.Disks, i.disk)
		}
	}
	var dir string
	if m.Kernel, dir, err = files.kernel(); err != nil {
		return m, nil, j, err
	}
	found, err := findModules(dir)
	if err != nil {
		return m, nil, j, err
	}
	modules, err = found.loadOrder(wanted...)
	return m, modules, j, err
}

// job returns the instructions for the guest.
func (c config) job() (j job, err error) {
	passwd, err := os.ReadFile("/etc/passwd")
	if err != nil {
		return j, err
	}
	group, err := os.ReadFile("/etc/group")
	if err != nil {
		return j, err
	}
	user, err := findAccount(string(passwd), string(group), c.User)
	if err != nil {
		return j, err
	}
	dir, err := os.Getwd()
	if err != nil {
		return j, err
	}
	if c.Disk != "" {
		dir = filepath.Join(hostRoot, dir)
	}
	env := guestEnviron(os.Environ(), user)
	if c.Systemd && user.UID != 0 {
		runtime := fmt.Sprintf("/run/user/%d", user.UID)
		env = append(env, "XDG_RUNTIME_DIR="+runtime, "DBUS_SESSION_BUS_ADDRESS=unix:path="+runtime+"/bus")
	}
	return job{
		Args: c.Command, Env: env, Dir: dir, Cgroup: c.Cgroup, Delegate: c.Delegate, Systemd: c.Systemd, OwnDisk: c.Disk != "",
		UID: user.UID, GID: user.GID, Groups: user.Groups,
	}, nil
}

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// guestEnviron returns the command's environment: base without the variables that refer to
// paths of the host or of another user.
func guestEnviron(base []string, user account) []string {
	set := map[string]string{"HOME": user.Home, "USER": user.Name, "LOGNAME": user.Name}
	env := slices.DeleteFunc(slices.Clone(base), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, replaced := set[name]
		return replaced || name == "TMPDIR" || name == "DBUS_SESSION_BUS_ADDRESS" || strings.HasPrefix(name, "XDG_")
	})
	for _, name := range []string{"HOME", "USER", "LOGNAME"} {
		env = append(env, name+"="+set[name])
	}
	if !slices.ContainsFunc(env, func(entry string) bool { return strings.HasPrefix(entry, "PATH=") }) {
		env = append(env, "PATH="+defaultPath)
	}
	return env
}
