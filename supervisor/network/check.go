package network

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Check returns the path of pasta, and all that the caller lacks on this machine to use it.
func Check() (program string, err error) {
	var lacks []string
	if program, err = exec.LookPath("pasta"); err != nil { // a supervisor may have no PATH
		program, err = exec.LookPath("/usr/bin/pasta")
	}
	if err != nil {
		lacks = append(lacks, "there is no program pasta: install the package passt")
	}
	if tun, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0); err != nil {
		lacks = append(lacks, fmt.Sprintf("%v: root can load the module tun, and give the device its usual mode, 0666", err))
	} else {
		tun.Close()
	}
	if !ipv4.haveDefault() && !ipv6.haveDefault() {
		lacks = append(lacks, "the machine has no default route, by which pasta finds its interface: add one with ip route add default via ADDRESS")
	}
	if len(lacks) > 0 {
		return "", errors.New(strings.Join(lacks, "; "))
	}
	return program, nil
}

// routes is a file in /proc/net, with its columns of the device and of the mask, or its length.
type routes struct {
	name         string
	device, mask int
}

var ipv4, ipv6 = routes{"route", 0, 7}, routes{"ipv6_route", 9, 1}

func (r routes) haveDefault() bool {
	table, _ := os.ReadFile("/proc/thread-self/net/" + r.name) // a kernel may lack IPv6
	for line := range strings.Lines(string(table)) {
		// IPv6 has one on lo that rejects all.
		if f := strings.Fields(line); len(f) > 9 && f[r.device] != "lo" && strings.Trim(f[r.mask], "0") == "" {
			return true
		}
	}
	return false
}
