//go:build linux

package userns

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/sandbox/nss"
)

// NewOuter creates the outer namespace of the calling unprivileged user. newuidmap looks that user up
// itself, so for a user from a directory service such as LDAP, NewOuter fails during an outage. A
// process can then restart only while another process keeps its task's namespaces.
func NewOuter() (*os.File, error) { return createNamespace(mapOuter) }

// CheckOuter returns a descriptive error if the calling user cannot create an outer namespace.
func CheckOuter() error {
	ns, err := NewOuter()
	if err != nil {
		return err
	}
	return ns.Close()
}

// RunOuter runs a command as root of the caller's outer namespace. It outlives the caller unless it
// sets a parent-death signal itself: the kernel clears that when a process gains capabilities.
func RunOuter(stdout, stderr io.Writer, argv ...string) error {
	runtime.LockOSThread() // the parent-death signal is sent when this thread exits
	defer runtime.UnlockOSThread()
	cmd := gatedCommand(argv...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	gate, err := startGated(cmd, mapOuter)
	if err != nil {
		return err
	}
	_, err = gate.WriteString("\n")
	return errors.Join(err, gate.Close(), cmd.Wait())
}

// HostUID returns the UID on the host of a user in the caller's outer namespace, which root does not have.
// It returns the caller's own if that has no subordinate IDs.
func HostUID(outer int) int {
	if os.Geteuid() == 0 {
		return outer
	}
	first, _, err := findOwnRange("uid", ownNames())
	if err != nil || outer == 0 {
		return os.Geteuid()
	}
	return first + outer - 1
}

// ownNames returns the names that the caller may have in /etc/subuid and /etc/subgid.
func ownNames() []string {
	uid := strconv.Itoa(os.Geteuid())
	if u, err := nss.LookupUser(uid); err == nil {
		return []string{u.Username, uid}
	}
	return []string{uid}
}

func mapOuter(pid int) error {
	names := ownNames()
	if err := mapSubordinate(pid, "uid", os.Geteuid(), names); err != nil {
		return err
	}
	return mapSubordinate(pid, "gid", os.Getegid(), names)
}

// mapSubordinate writes one map of an outer namespace; kind is "uid" or "gid".
func mapSubordinate(pid int, kind string, ownID int, names []string) error {
	file, name := "/etc/sub"+kind, "new"+kind+"map"
	program, err := exec.LookPath(name)
	if err != nil { // dewar-container has no PATH
		program, err = exec.LookPath("/usr/bin/" + name)
	}
	if err != nil {
		return fmt.Errorf("unprivileged users require %s; install uidmap (Debian) or shadow-utils", name)
	}
	first, count, err := findOwnRange(kind, names)
	if err != nil {
		return err
	}
	if count < Size {
		return fmt.Errorf("user %s requires %d consecutive subordinate IDs but has %d in %s; as root, run usermod --add-subuids FIRST-LAST --add-subgids FIRST-LAST %[1]s", names[0], Size, count, file)
	}
	args := strings.Fields(fmt.Sprintln(pid) + formatExtents([]Extent{{0, ownID, 1}, {1, first, Size}}))
	if output, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("map the subordinate IDs of user %s: %w: %s", names[0], err, bytes.TrimSpace(output))
	}
	return nil
}
