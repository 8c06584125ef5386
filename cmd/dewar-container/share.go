//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/runc/libcontainer/configs"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// sharing holds the namespaces that the runs of a task share. They exist as long as
// any of these runs, without a process that keeps them open: a run joins those of a
// run that is alive, or creates new ones. The file members in the task's directory
// lists the processes whose namespaces can be joined, one per line with pid and start
// time.
type sharing struct {
	namespaces configs.Namespaces
	made       map[configs.NamespaceType]bool // created for this run; the others are joined
	lock       *os.File
	members    string
	users      *os.File // the user namespace; nil: the machine's
	held       []*os.File
}

// share chooses the namespaces for a run. It holds their lock until join.
func share(w container.Setup) (*sharing, error) {
	s := newSharing(w)
	var kinds []configs.NamespaceType
	if w.Users != nil {
		kinds = append(kinds, configs.NEWUSER)
	}
	if w.Isolation.IPC == task.Private {
		kinds = append(kinds, configs.NEWIPC)
	}
	if w.Isolation.UTS == task.Private {
		kinds = append(kinds, configs.NEWUTS)
	}
	if w.Isolation.Network != task.NetworkHost {
		kinds = append(kinds, configs.NEWNET)
	}
	if len(kinds) == 0 {
		return s, nil
	}
	if joined, err := s.find(kinds); err != nil || joined {
		return s, err
	}
	for _, kind := range kinds {
		s.made[kind] = true
		s.namespaces.Add(kind, "")
	}
	if w.Users != nil { // the mounts need it before libcontainer would make it
		var err error
		if s.users, err = userns.New(w.Users.UIDs.Extents(), w.Users.GIDs.Extents()); err != nil {
			return nil, err
		}
		s.namespaces.Add(configs.NEWUSER, pathForOthers(s.users))
	}
	return s, nil
}

func newSharing(w container.Setup) *sharing {
	return &sharing{made: map[configs.NamespaceType]bool{}, members: filepath.Join(w.TaskDir, "members")}
}

// find takes the lock, and opens the namespaces of a member if one is alive.
func (s *sharing) find(kinds []configs.NamespaceType) (joined bool, err error) {
	if inOuter() {
		unix.CloseOnExec(keptLock)
		s.lock = os.NewFile(keptLock, "lock")
	} else if s.lock, err = os.OpenFile(s.members+".lock", os.O_CREATE|os.O_RDWR, 0o600); err == nil {
		err = unix.Flock(int(s.lock.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		return false, fmt.Errorf("lock the task's namespaces: %w", err)
	}
	list, err := s.read()
	return slices.ContainsFunc(list, func(m member) bool { return s.joinable(m, kinds) }), err
}

// pathForOthers returns a path by which other processes can open what f has open.
func pathForOthers(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// member is a process of a run, identified by its pid and start time.
type member struct {
	pid   int
	start string
}

// read returns the members that are alive.
func (s *sharing) read() ([]member, error) {
	data, err := os.ReadFile(s.members)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read whose namespaces the task has: %w", err)
	}
	var list []member
	for line := range strings.Lines(string(data)) {
		first, start, _ := strings.Cut(strings.TrimSpace(line), " ")
		pid, err := strconv.Atoi(first)
		if err == nil && startOf(pid) == start {
			list = append(list, member{pid, start})
		}
	}
	return list, nil
}

// joinable opens a member's namespaces, which keeps them alive, and then checks that
// the pid still belongs to the member.
func (s *sharing) joinable(m member, kinds []configs.NamespaceType) bool {
	var namespaces configs.Namespaces
	var held []*os.File
	for _, kind := range kinds {
		f, err := os.Open(fmt.Sprintf("/proc/%d/ns/%s", m.pid, configs.NsName(kind)))
		if err != nil {
			return false
		}
		held = append(held, f)
		namespaces.Add(kind, pathForOthers(f))
	}
	if startOf(m.pid) != m.start {
		return false
	}
	s.namespaces, s.held = namespaces, held
	if at := slices.Index(kinds, configs.NEWUSER); at >= 0 {
		s.users = held[at]
	}
	return true
}

// join adds the process of a new run to the members and releases the lock.
func (s *sharing) join(pid int) error {
	if s.lock == nil {
		return nil
	}
	defer s.lock.Close()
	for _, f := range s.held {
		f.Close()
	}
	list, err := s.read()
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, m := range append(list, member{pid, startOf(pid)}) {
		fmt.Fprintln(&text, m.pid, m.start)
	}
	if err := os.WriteFile(s.members, []byte(text.String()), 0o600); err != nil {
		return fmt.Errorf("write whose namespaces the task has: %w", err)
	}
	return nil
}

// startOf returns the start time of a process in clock ticks since boot, with the id
// of that boot. It returns "" if the process has ended or is a zombie.
func startOf(pid int) string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	f := strings.Fields(string(data[strings.LastIndexByte(string(data), ')')+1:]))
	if len(f) < 20 || f[0] == "Z" || f[0] == "X" {
		return ""
	}
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return f[19] + " " + strings.TrimSpace(string(boot))
}
