//go:build linux

package userns

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"strings"
)

// NewOuter makes the outer namespace of the ordinary user who calls it.
func NewOuter() (*os.File, error) { return open(mapOuter) }

// CheckOuter returns an error that says what the calling user lacks for an outer namespace.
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
	runtime.LockOSThread() // that signal comes when this thread ends
	defer runtime.UnlockOSThread()
	cmd := gated(argv...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	gate, err := start(cmd, mapOuter)
	if err != nil {
		return err
	}
	_, err = gate.WriteString("\n")
	return errors.Join(err, gate.Close(), cmd.Wait())
}

// RemoveAll is os.RemoveAll, also for what belongs to the subordinate ids of an ordinary user.
func RemoveAll(path string) error {
	err := os.RemoveAll(path)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err
	}
	var said bytes.Buffer
	if RunOuter(nil, &said, "/bin/rm", "-rf", "--", path) == nil {
		return nil
	}
	if line, _, _ := strings.Cut(said.String(), "\n"); line != "" {
		return fmt.Errorf("%w (with subordinate ids: %s)", err, line)
	}
	return err
}

func mapOuter(pid int) error {
	names := []string{strconv.Itoa(os.Geteuid())}
	if u, err := user.LookupId(names[0]); err == nil {
		names = []string{u.Username, u.Uid}
	}
	if err := mapSubordinate(pid, "uid", os.Geteuid(), names); err != nil {
		return err
	}
	return mapSubordinate(pid, "gid", os.Getegid(), names)
}

// mapSubordinate writes one map of an outer namespace; kind is "uid" or "gid".
func mapSubordinate(pid int, kind string, own int, names []string) error {
	file, name := "/etc/sub"+kind, "new"+kind+"map"
	program, err := exec.LookPath(name)
	if err != nil { // dewar-container has no PATH
		program, err = exec.LookPath("/usr/bin/" + name)
	}
	if err != nil {
		return fmt.Errorf("an ordinary user needs the program %s: install uidmap (Debian) or shadow-utils", name)
	}
	first, count, err := subordinate(file, names...)
	if err != nil {
		return err
	}
	if count < Size {
		return fmt.Errorf("user %s needs %d subordinate ids in a row, and has %d in %s: root can add them with usermod --add-subuids FIRST-LAST --add-subgids FIRST-LAST %[1]s", names[0], Size, count, file)
	}
	args := strings.Fields(fmt.Sprintln(pid) + text([]Extent{{0, own, 1}, {1, first, Size}}))
	if said, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("map the subordinate ids of user %s: %w: %s", names[0], err, bytes.TrimSpace(said))
	}
	return nil
}
