//go:build linux && cgo

package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/runc/libcontainer/configs"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

func capabilitiesOf(w container.Setup) []string {
	return w.Isolation.CapabilitiesOf(w.UID == 0)
}

// boundOf returns the capabilities that the command may acquire. In an image that is by
// default what root has, as with Docker: execve(2) refuses a program with file capabilities
// outside of this set, even if no_new_privs would withhold them.
func boundOf(w container.Setup) []string {
	return w.Isolation.CapabilitiesOf(w.UID == 0 || w.Image != "")
}

// capabilitySets returns the capability sets, each but the bounding set with exactly the
// requested capabilities or empty.
// A user other than root keeps capabilities across an execve
// only if they are inheritable and ambient. For root these two sets are empty, since
// root would pass inheritable capabilities on to programs that are not meant to have
// them (CVE-2022-24769).
func capabilitySets(w container.Setup) *configs.Capabilities {
	list := capabilitiesOf(w)
	sets := &configs.Capabilities{Bounding: boundOf(w), Effective: list, Permitted: list}
	if w.UID != 0 {
		sets.Inheritable, sets.Ambient = list, list
	}
	return sets
}

// checkCapabilities returns an error for a capability that cannot be given.
// libcontainer would silently leave it out.
func checkCapabilities(list []string) error {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return fmt.Errorf("read our own capabilities: %w", err)
	}
	bound, err := boundingSet(string(status))
	if err != nil {
		return err
	}
	for _, name := range list {
		if n := slices.Index(task.Capabilities, name); n < 0 || bound&(1<<n) == 0 {
			return fmt.Errorf("give the capability %s: we may not have it ourselves, or the kernel does not know it", name)
		}
	}
	return nil
}

// boundingSet reads the bounding set from the text of /proc/<pid>/status.
func boundingSet(status string) (uint64, error) {
	for line := range strings.Lines(status) {
		if text, ok := strings.CutPrefix(line, "CapBnd:"); ok {
			return strconv.ParseUint(strings.TrimSpace(text), 16, 64)
		}
	}
	return 0, fmt.Errorf("read our own capabilities: /proc/self/status has no CapBnd")
}
