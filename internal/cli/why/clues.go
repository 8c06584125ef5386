package why

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

var (
	portInUse = regexp.MustCompile(`(?i)address (is )?already in use|EADDRINUSE|port is already allocated`)
	noRight   = regexp.MustCompile(`(?i)\b(bind|listen(ing)?)\b.*(permission denied|EACCES)|permission denied.*\bbind\b`)
	noFile    = regexp.MustCompile(`(?i)no such file|ENOENT|can't open file|cannot find module '/`)
	noRoom    = regexp.MustCompile(`(?i)no space left on device|ENOSPC`)

	number      = regexp.MustCompile(`\d+`)
	dateOrTime  = regexp.MustCompile(`\d+([-/:]\d\d){2}`)
	inQuotes    = regexp.MustCompile("(?:^|[\\s(:])['\"‘]([^'\"’]+)['\"’]") // 'config.yaml'
	beforeError = regexp.MustCompile(`([^\s:'"]+): (?i:no such file)`)      // cat: config.yaml: No such file or directory
)

// clues says of each process that fails what Why does not know: the cause of an error that programs
// have in common, how often it failed, and its last line of output.
func clues(v *observer.View, process string, tails []show.Tail, look bool) []string {
	said := []string{}
	for _, f := range show.Of(v, time.Now()).Failing {
		if process != "" && process != f.Process {
			continue
		}
		line, known := f.String(), v.State.State != machine.Active // Why has the last line of stderr of what ends a task
		for _, t := range tails {
			if t.Process != f.Process {
				continue
			}
			if look {
				if clue := explain(v, t); clue != "" {
					said = append(said, clue)
				}
			}
			if i := machine.ErrorLine(t.Lines); i >= 0 {
				line += fmt.Sprintf("; its last line of %s: %s", t.Stream, task.Quote(strings.TrimSpace(t.Lines[i])))
				known = known && t.Stream == observer.Stderr
			}
		}
		if !known {
			said = append(said, line)
		}
	}
	return said
}

// explain says which process listens on a port that is in use, why a port is forbidden, which file
// is missing and where, or how full the disk is.
func explain(v *observer.View, t show.Tail) (clue string) {
	for _, line := range t.Lines {
		switch {
		case portInUse.MatchString(line):
			clue = listener(v, t.Process, line)
		case noRight.MatchString(line):
			clue = lowPort(v, line)
		case noFile.MatchString(line):
			clue = missingFile(v, t.Process, line)
		case noRoom.MatchString(line):
			clue = roomLeft(workingDir(v, t.Process))
		}
		if clue != "" {
			break
		}
	}
	return clue
}

// listener names the process that listens on the port that a process of the task cannot have. Many
// programs do not say which port that is; then it is one of the task's, or in the command line.
func listener(v *observer.View, name, line string) string {
	ports := number.FindAllString(dateOrTime.ReplaceAllString(line, ""), -1)
	if v.Launch != nil {
		for _, port := range v.Launch.Ports {
			ports = append(ports, strconv.Itoa(port))
		}
		for _, p := range v.Launch.Task.Processes {
			if p.Name == name {
				ports = append(ports, number.FindAllString(p.Cmdline+" "+strings.Join(p.Argv, " "), -1)...)
			}
		}
	}
	listening, err := listeningSockets()
	if err != nil {
		return fmt.Sprintf("which process uses its port is not known: %v", err)
	}
	for _, port := range ports {
		if inode, used := listening[port]; used {
			return fmt.Sprintf("port %s is in use: %s listens on it", port, nameOf(holderOf(inode)))
		}
	}
	return "none of the ports that it names is in use now"
}

// lowPort says why root in a task may not listen, unless the line is about a socket in a directory.
func lowPort(v *observer.View, line string) string {
	if v.Launch == nil || strings.Contains(strings.ToLower(line), "unix") || strings.Contains(line, ".sock") {
		return ""
	}
	if t := &v.Launch.Task; !t.PrivateUsers() || !t.Isolation.Walled() || t.Isolation.Network != task.NetworkHost {
		return ""
	}
	return "with private users not even root may listen on the machine's ports below 1024: for port 80 add `isolation: {network: private}` and `publish: {8080: 80}`, or use a higher port"
}

// listeningSockets returns the inodes of the TCP sockets that listen, by port.
func listeningSockets() (map[string]string, error) {
	all := make(map[string]string)
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(table)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // without IPv6 there is no tcp6
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			const listen = "0A" // linux/include/net/tcp_states.h
			f := strings.Fields(line)
			if len(f) < 10 || f[3] != listen {
				continue
			}
			if port, err := strconv.ParseUint(f[1][strings.LastIndexByte(f[1], ':')+1:], 16, 16); err == nil {
				all[strconv.FormatUint(port, 10)] = f[9]
			}
		}
	}
	return all, nil
}

// holderOf returns the pid of a process that has the socket open, or "" if we may not know it.
func holderOf(inode string) string {
	open, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, fd := range open {
		if to, err := os.Readlink(fd); err == nil && to == "socket:["+inode+"]" {
			return strings.Split(fd, "/")[2]
		}
	}
	return ""
}

// nameOf names a process, and the task to which it belongs.
func nameOf(pid string) string {
	if pid == "" {
		return "a process of another user (root sees which)"
	}
	said := "process " + pid
	if name, err := os.ReadFile("/proc/" + pid + "/comm"); err == nil {
		said += fmt.Sprintf(" (%s)", strings.TrimSpace(string(name)))
	}
	env, err := os.ReadFile("/proc/" + pid + "/environ")
	if err != nil {
		return said
	}
	of := make(map[string]string)
	for variable := range strings.SplitSeq(string(env), "\x00") {
		name, value, _ := strings.Cut(variable, "=")
		of[name] = value
	}
	if id := of["DEWAR_TASK_ID"]; id != "" {
		said += fmt.Sprintf(", run %s of %s in task %s,", of["DEWAR_RUN"], of["DEWAR_PROCESS"], id)
	}
	return said
}

// workingDir returns the directory in which a process is started.
func workingDir(v *observer.View, name string) string {
	if v.Launch != nil {
		for _, p := range v.Launch.Task.Processes {
			if cwd := v.Launch.Task.CwdOf(p); p.Name == name && cwd != "" {
				return cwd
			}
		}
	}
	return v.Dir.Sandbox()
}

// ownFiles reports whether a process has another root file system than the machine.
func ownFiles(v *observer.View, name string) bool {
	if v.Launch == nil {
		return false
	}
	t := &v.Launch.Task
	return t.Isolation.Walled() && t.Isolation.RootFS != "" ||
		slices.ContainsFunc(t.Processes, func(p task.Process) bool { return p.Name == name && t.ImageOf(p) != "" })
}

// missingFile says which part of a path does not exist, or that the file stands beside the task's.
func missingFile(v *observer.View, name, line string) string {
	found := inQuotes.FindStringSubmatch(line)
	if found == nil {
		found = beforeError.FindStringSubmatch(line)
	}
	if found == nil {
		return ""
	}
	path, dir := found[1], workingDir(v, name)
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if ownFiles(v, name) && !strings.HasPrefix(path, v.Dir.Sandbox()+"/") {
		return path + " is missing: of the machine's files the process sees only its sandbox and volumes"
	}
	if _, err := os.Lstat(path); err == nil {
		return path + " was missing, and is there now"
	}
	if rel, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(rel) && dir == v.Dir.Sandbox() && v.Launch != nil {
		if _, err := os.Stat(filepath.Join(v.Launch.SourceDir, rel)); err == nil && v.Launch.SourceFile != "" {
			return path + " is missing, but there is one beside the task's file: add `cwd: .`"
		}
	}
	there := filepath.Dir(path)
	for _, err := os.Stat(there); err != nil && there != "/"; _, err = os.Stat(there) {
		there = filepath.Dir(there)
	}
	missing, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(path, there), "/"), "/")
	return fmt.Sprintf("%s is missing: there is no %s in %s", path, task.Quote(missing), there)
}

// roomLeft says how much room the disk of a process' working directory has.
func roomLeft(dir string) string {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return ""
	}
	left, room := int64(st.Bavail)*st.Bsize, "no more files"
	if files := st.Files == 0 || st.Ffree > 0; files {
		room = show.Size(left)
		if left > 1<<20 {
			return fmt.Sprintf("a disk is full, but not that of %s, which has room for %s", dir, room)
		}
	}
	return fmt.Sprintf("a disk is full: that of %s has room for %s; dewar rm removes tasks that have ended", dir, room)
}
