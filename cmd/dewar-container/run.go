//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/opencontainers/runc/libcontainer"
	"github.com/sirupsen/logrus"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
)

// runMain returns only if the run could not be started.
func runMain(dir string) int {
	logrus.SetOutput(io.Discard) // suppresses libcontainer's warnings; real problems are returned as errors
	sentence := run(dir).Error()
	// If this fails, nothing more can be done here; the supervisor then reports a
	// message of its own.
	_ = os.WriteFile(filepath.Join(dir, container.UnstartedName), []byte(sentence), 0o640)
	return exitSystem
}

// run isolates the run and then replaces this process by @hold. It returns only with
// an error.
func run(dir string) error {
	if errno := startError(); errno != 0 {
		return fmt.Errorf("make a mount namespace for the run: %w", errno)
	}
	w, err := container.Read(dir)
	if err != nil {
		return err
	}
	return fmt.Errorf("set up the isolation of %s: %w", w.Run, build(dir, w))
}

func build(dir string, w container.Setup) error {
	if os.Geteuid() != 0 && !inOuter() {
		return runInOuter(w)
	}
	if err := checkCapabilities(capabilitiesOf(w)); err != nil {
		return err
	}
	if err := makeGroupsReadOnly(); err != nil {
		return err
	}
	s, err := newStage(dir, w)
	if err != nil {
		return err
	}
	shared, err := share(w)
	if err != nil {
		return err
	}
	s.users = shared.users
	if err := s.compose(); err != nil {
		return err
	}
	if w.Image != "" && w.Args[0] == "/bin/bash" && !s.has(w.Args[0]) {
		return errors.New("the image has no /bin/bash, which runs a cmdline: write argv: [sh, -c, COMMAND]")
	}
	if err := s.publishRoot(); err != nil {
		return err
	}
	config, err := s.config(shared)
	if err != nil {
		return err
	}
	box, err := libcontainer.Create(filepath.Join(dir, container.StateName), container.BoxID, config)
	if err != nil {
		return err
	}
	in, err := newInside(w, s.self)
	if err != nil {
		return err
	}
	mode := "exec"
	if w.Isolation.PID == "private" {
		mode = "init"
	}
	in.process.Init = true
	in.image = s.image
	in.args(mode, w.Args)
	if err := in.start(box); err != nil {
		return err
	}
	if err := shared.join(in.pid); err != nil {
		return err
	}
	if err := in.connectNetwork(w); err != nil {
		return err
	}
	return in.hold(mode, dir, w.Args[0], limits(w))
}

// resources has the numbers of setrlimit(2). They differ between platforms, but are
// the same on all for which Dewar is built.
var resources = map[string]int{
	"cpu": unix.RLIMIT_CPU, "fsize": unix.RLIMIT_FSIZE, "data": unix.RLIMIT_DATA, "stack": unix.RLIMIT_STACK,
	"core": unix.RLIMIT_CORE, "rss": unix.RLIMIT_RSS, "nproc": unix.RLIMIT_NPROC, "nofile": unix.RLIMIT_NOFILE,
	"memlock": unix.RLIMIT_MEMLOCK, "as": unix.RLIMIT_AS, "locks": unix.RLIMIT_LOCKS, "sigpending": unix.RLIMIT_SIGPENDING,
	"msgqueue": unix.RLIMIT_MSGQUEUE, "nice": unix.RLIMIT_NICE, "rtprio": unix.RLIMIT_RTPRIO, "rttime": unix.RLIMIT_RTTIME,
}

// limits returns the arguments that tell @hold the command's resource limits.
func limits(w container.Setup) []string {
	var out []string
	for name, l := range w.Rlimits {
		who := "asked"
		for _, d := range w.Defaults {
			if d == name {
				who = "default"
			}
		}
		number := "none: " + name
		if r, ok := resources[name]; ok {
			number = strconv.Itoa(r)
		}
		out = append(out, strings.Join([]string{number, strconv.FormatUint(l.Soft, 10), strconv.FormatUint(l.Hard, 10), who}, ":"))
	}
	return out
}
