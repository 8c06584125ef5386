package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// hostEnvironment is the unmodified host, on which all repeating tests run.
const hostEnvironment = "host"

// environment is a cgroup configuration, with the command that runs tests in it.
type environment struct {
	name        string
	times       int // DEWAR_SOAK
	argv        []string
	env         []string
	guest       bool   // the output is not in go test format
	unavailable string // why it is unavailable on this host
}

// otherEnvironments run only the tests that use cgroups through Dewar's programs.
var otherEnvironments = []struct{ name, view, lane string }{
	{"view v1", "v1", ""},
	{"view v2", "v2", ""},
	{"guest v1", "", "v1"},
	{"guest v2", "", "v2"},
}

const programTests = "./test/chaos"

func environmentNames() []string {
	names := []string{hostEnvironment}
	for _, o := range otherEnvironments {
		names = append(names, o.name)
	}
	return names
}

// environments returns the requested environments.
func (o options) environments() (list []environment) {
	if slices.Contains(o.envNames, hostEnvironment) {
		list = append(list, environment{name: hostEnvironment, times: o.times, argv: o.goTest(o.packages)})
	}
	for _, other := range otherEnvironments {
		if !slices.Contains(o.envNames, other.name) {
			continue
		}
		p := environment{name: other.name, times: o.times, env: []string{"DEWAR_SOAK_WHERE=" + other.name}}
		if other.lane != "" {
			p.guest, p.times, p.unavailable = true, o.guestTimes, whyNoGuests()
			p.env = append(p.env, "DEWAR_SOAK_RESULTS=-")
			p.argv = []string{"go", "run", "./test/cmd/lanes", "-once", "-guest", "12h", "-timeout", "12h", "-lanes", other.lane}
			if o.run != "" {
				p.argv = append(p.argv, "-run", o.run)
			}
			p.argv = append(p.argv, programTests)
		} else {
			p.unavailable = whyNoViews()
			p.argv = append([]string{"go", "run", "./test/cmd/newgroups", "-view", other.view, "--"}, o.goTest([]string{programTests})...)
		}
		list = append(list, p)
	}
	return list
}

func (o options) goTest(packages []string) []string {
	// Four packages at a time, because the longest tests mostly wait.
	argv := []string{"go", "test", "-json", "-p=4", "-vet=off", "-count=1", "-timeout=12h"}
	if o.run != "" {
		argv = append(argv, "-run", o.run)
	}
	return append(argv, packages...)
}

// repeatingPackages returns the packages whose tests do more in a soak than in make check: those
// that ask package soak how often to repeat, and those with property tests, which get new seeds.
func repeatingPackages() ([]string, error) {
	const format = `{{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}`
	cmd := exec.Command("go", "list", "-f", format, "./...")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []string
	for line := range strings.Lines(string(out)) {
		paths := strings.Fields(line)
		if slices.Contains(paths[1:], "github.com/dewarhq/dewar/test/support/soak") || slices.Contains(paths[1:], "pgregory.net/rapid") {
			packages = append(packages, paths[0])
		}
	}
	return packages, nil
}

// whyNoViews returns why views are unavailable on this host, or "".
func whyNoViews() string {
	h, err := cgroup.Detect()
	if err != nil {
		return err.Error()
	}
	if os.Geteuid() != 0 || h.Mode != cgroup.Hybrid {
		return "requires root and hybrid cgroups"
	}
	return ""
}

// whyNoGuests returns why guests are unavailable on this host, or "".
func whyNoGuests() string {
	if os.Geteuid() != 0 {
		return "requires root"
	}
	if _, err := exec.LookPath("qemu-system-x86_64"); err != nil {
		return strings.TrimSpace(err.Error())
	}
	return ""
}
