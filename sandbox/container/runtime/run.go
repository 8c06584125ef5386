//go:build linux && cgo

package runtime

import (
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
	message := run(dir).Error()
	// If this write fails, the supervisor reports a generic message.
	_ = os.WriteFile(filepath.Join(dir, container.UnstartedName), []byte(message), 0o640)
	return exitSystem
}

// run isolates the run and then replaces this process by @hold. It returns only with
// an error.
func run(dir string) error {
	if errno := startError(); errno != 0 {
		return fmt.Errorf("create mount namespace for the run: %w", errno)
	}
	setup, err := container.Read(dir)
	if err != nil {
		return err
	}
	return fmt.Errorf("set up the isolation of %s: %w", setup.Run, startRun(dir, setup))
}

func startRun(dir string, setup container.Setup) error {
	if os.Geteuid() != 0 && !inOuter() {
		return runInOuter(setup)
	}
	if err := checkCapabilities(capabilitiesOf(setup)); err != nil {
		return err
	}
	if err := makeCgroupsReadOnly(); err != nil {
		return err
	}
	s, err := newStage(dir, setup)
	if err != nil {
		return err
	}
	shared, err := acquireNamespaces(setup)
	if err != nil {
		return err
	}
	s.users = shared.users
	if err := s.compose(); err != nil {
		return err
	}
	if setup.Cmdline {
		setup.Args = withAvailableShell(setup.Args, s.root())
	}
	if err := s.publishRoot(); err != nil {
		return err
	}
	config, err := s.config(shared)
	if err != nil {
		return err
	}
	ctr, err := libcontainer.Create(filepath.Join(dir, container.StateName), container.ContainerID, config)
	if err != nil {
		return err
	}
	secrets, err := s.openSecretDir()
	if err != nil {
		return fmt.Errorf("prepare the secret files: %w", err)
	}
	inner, err := newInnerProcess(setup, s.self, secrets)
	secrets.close()
	if err != nil {
		return err
	}
	mode := "exec"
	if setup.HasInit() {
		mode = "init"
	}
	inner.process.Init = true
	if s.image != nil {
		inner.locks = append(inner.locks, s.image)
	}
	if s.shmLock != nil {
		inner.locks = append(inner.locks, s.shmLock)
	}
	inner.setArgs(mode, setup, setup.Args)
	if err := inner.start(ctr); err != nil {
		return err
	}
	if err := shared.addMember(inner.pid); err != nil {
		return err
	}
	if err := inner.connectNetwork(setup); err != nil {
		return err
	}
	return inner.execHold(mode, dir, setup.Args[0], setup)
}

// rlimitResources maps names to the resource numbers of setrlimit(2).
var rlimitResources = map[string]int{
	"cpu": unix.RLIMIT_CPU, "fsize": unix.RLIMIT_FSIZE, "data": unix.RLIMIT_DATA, "stack": unix.RLIMIT_STACK,
	"core": unix.RLIMIT_CORE, "rss": unix.RLIMIT_RSS, "nproc": unix.RLIMIT_NPROC, "nofile": unix.RLIMIT_NOFILE,
	"memlock": unix.RLIMIT_MEMLOCK, "as": unix.RLIMIT_AS, "locks": unix.RLIMIT_LOCKS, "sigpending": unix.RLIMIT_SIGPENDING,
	"msgqueue": unix.RLIMIT_MSGQUEUE, "nice": unix.RLIMIT_NICE, "rtprio": unix.RLIMIT_RTPRIO, "rttime": unix.RLIMIT_RTTIME,
}

// rlimitArgs returns the arguments that pass the command's resource limits to @hold.
func rlimitArgs(setup container.Setup) []string {
	var args []string
	for name, l := range setup.Rlimits {
		origin := "asked"
		for _, d := range setup.Defaults {
			if d == name {
				origin = "default"
			}
		}
		number := "none: " + name
		if r, ok := rlimitResources[name]; ok {
			number = strconv.Itoa(r)
		}
		args = append(args, strings.Join([]string{number, strconv.FormatUint(l.Soft, 10), strconv.FormatUint(l.Hard, 10), origin}, ":"))
	}
	return args
}
