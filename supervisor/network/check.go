package network

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Check returns the path of pasta, or an error listing every prerequisite that is missing on
// this host.
func Check() (program string, err error) {
	var problems []string
	if program, err = exec.LookPath("pasta"); err != nil { // a supervisor may have no PATH
		program, err = exec.LookPath("/usr/bin/pasta")
	}
	if err != nil {
		problems = append(problems, "pasta is not installed: install the passt package")
	}
	if tun, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0); err != nil {
		problems = append(problems, fmt.Sprintf("%v: as root, load the tun module and set the device's mode to 0666", err))
	} else {
		tun.Close()
	}
	if !ipv4.hasDefault() && !ipv6.hasDefault() {
		problems = append(problems, "the host has no default route, which pasta uses to find its interface: add one with \"ip route add default via ADDRESS\"")
	}
	if len(problems) > 0 {
		return "", errors.New(strings.Join(problems, "; "))
	}
	return program, nil
}

// LoopbackWarning returns a warning if the pasta at program makes connections from the host's
// loopback to a published port arrive from 127.0.0.1, and "" otherwise. Versions that do not do so
// have an option that restores this behavior; the others cannot turn it off.
func LoopbackWarning(ctx context.Context, program string) string {
	ctx, cancel := context.WithTimeout(ctx, pastaTimeout)
	defer cancel()
	// Try the option, because some versions cut their --help short on a pipe.
	err := exec.CommandContext(ctx, program, "--host-lo-to-ns-lo", "--version").Run()
	if exit, rejected := errors.AsType[*exec.ExitError](err); !rejected || !exit.Exited() {
		return ""
	}
	return "with this version of pasta, every local user's connection to a published port arrives from 127.0.0.1, " +
		"which servers such as PostgreSQL may trust without a password; require authentication there too, or install passt 2024_10_30 or later"
}

// routeTable is a routing table in /proc/net, with the indexes of its device and mask (or
// prefix length) columns.
type routeTable struct {
	name         string
	device, mask int
}

var ipv4, ipv6 = routeTable{"route", 0, 7}, routeTable{"ipv6_route", 9, 1}

func (r routeTable) hasDefault() bool { return r.defaultDevice() != "" }

// defaultDevice returns the interface of the first default route, or "" if there is none.
func (r routeTable) defaultDevice() string {
	table, _ := os.ReadFile("/proc/thread-self/net/" + r.name) // a kernel may lack IPv6
	for line := range strings.Lines(string(table)) {
		// IPv6 has a default reject route on lo.
		if f := strings.Fields(line); len(f) > 9 && f[r.device] != "lo" && strings.Trim(f[r.mask], "0") == "" {
			return f[r.device]
		}
	}
	return ""
}
