package container

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/program/libexec"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// Program is the name of the program that sets up isolation.
const Program = "dewar-container"

// Find returns the path of Program given the path of the supervisor: in the same installation,
// with symlinks resolved, or in the one in /usr. It does not report a missing binary;
// Available does.
func Find(supervisor string) string { return FindSibling(supervisor, Program) }

// FindSibling is like Find for any Dewar binary that packages install outside PATH.
func FindSibling(supervisor, program string) string {
	if resolved, err := filepath.EvalSymlinks(supervisor); err == nil {
		supervisor = resolved
	}
	return libexec.Find(program, libexec.SearchPath(filepath.Dir(supervisor)))
}

// Names of files in a run's directory.
const (
	SetupName     = "walls"
	UnstartedName = "unstarted"
	StateName     = "box" // dewar-container's state directory, used to enter the run later
)

// ContainerID is the libcontainer ID of a run. It is constant because each run has its own directory.
const ContainerID = "run"

// KeepCgroupEnv is the environment entry that makes "dewar-container enter --beside" leave its
// command in the caller's cgroup on cgroup v2 too. It is not a flag, so that an older
// dewar-container ignores it. It is not the default, because an older supervisor gives that cgroup
// lower limits than the command may need.
const KeepCgroupEnv = "_DEWAR_KEEP_CGROUP=1"

// ValuePrefix, followed by NAME, is the variable from which "dewar-container enter" takes the value for
// an argument NAME. Every user can read a command line, and under its own name a variable such as
// GODEBUG would act on dewar-container, which runs as root.
const ValuePrefix = "_DEWAR_VALUE_"

// Setup describes the isolation that dewar-container sets up for one run, and the command that
// it executes inside.
type Setup struct {
	TaskDir string `json:"task_dir"` // absolute
	Run     string `json:"run"`      // "web/3", for messages

	// LeftoverSignal is for the processes that the command leaves behind when it alone got the stop
	// signal. 0 means SIGTERM, which is also sent to those that ignore it.
	LeftoverSignal int `json:"leftover_signal,omitempty"`

	Args        []string               `json:"args"`                   // if Args[0] has no slash, it is looked up in PATH, inside, as the user
	Cmdline     bool                   `json:"cmdline,omitempty"`      // Args runs a cmdline with bash, for which /bin/sh may substitute
	PID1        bool                   `json:"pid1,omitempty"`         // the command is the init of its pid namespace
	Env         []string               `json:"env"`                    // the command's full environment, except NOTIFY_SOCKET and Secrets; not applied to the helper itself
	Secrets     []string               `json:"secrets,omitempty"`      // names of variables that the command gets from the helper's own environment
	SecretFiles []string               `json:"secret_files,omitempty"` // like Secrets, but they name open files of the helper, which the command inherits
	Cwd         string                 `json:"cwd"`                    // absolute, as seen from inside
	UID         int                    `json:"uid"`
	GID         int                    `json:"gid"`
	Groups      []int                  `json:"groups,omitempty"` // supplementary groups; the command has no others
	Umask       task.Umask             `json:"umask"`
	NoNewPrivs  bool                   `json:"no_new_privs,omitempty"`
	Rlimits     map[string]task.Rlimit `json:"rlimits,omitempty"`  // applied to the command alone, not to dewar-container
	Defaults    []string               `json:"defaults,omitempty"` // names of Rlimits that are defaults and may be lowered to the hard limit

	Isolation task.Isolation `json:"isolation"`
	Image     string         `json:"image,omitempty"`   // path of the description of the image that becomes /; empty: none
	Users     *Users         `json:"users,omitempty"`   // user namespace in which UID, GID and Groups apply; nil for the host's
	Storage   []string       `json:"storage,omitempty"` // sources of the volumes whose directory may be given to a user of the image

	// ShortTmpDir is the host's path to the sandbox's .tmp through a link, if the task has one. An
	// image gets the same link. As the TMPDIR in Env, it is replaced by the real path if it does not work.
	ShortTmpDir string `json:"short_tmpdir,omitempty"`
}

// Users describes the user namespace of a task. For a non-root user, outside IDs are those of
// its outer namespace.
type Users struct {
	userns.Map
	MapLayers bool `json:"map_layers,omitempty"` // use ID-mapped mounts for the image instead of a chowned copy
	OnDisk    int  `json:"on_disk,omitempty"`    // first ID of the range that represents the task's IDs in volumes; 0: use the inside IDs
}

// HasInit reports whether Dewar's init runs as PID 1 and starts the command.
func (s *Setup) HasInit() bool { return s.Isolation.PID == task.Private && !s.PID1 }

// Outside returns the command's user and group as dewar-container sees them.
func (s *Setup) Outside() (uid, gid int) {
	if s.Users == nil {
		return s.UID, s.GID
	}
	uid, _ = s.Users.UIDs.Outside(s.UID)
	gid, _ = s.Users.GIDs.Outside(s.GID)
	return uid, gid
}

// Command returns what the shim executes, as its own user, for an isolated run.
func Command(program, runDir string) []string { return []string{program, "run", runDir} }

// Write writes two files to a run directory: the unstarted file, with a default failure
// message, and the setup. Existing files are replaced.
func Write(runDir string, setup Setup) error {
	data, err := json.Marshal(setup)
	if err != nil {
		return fmt.Errorf("write the isolation config of %s: %w", setup.Run, err)
	}
	message := "set up the isolation of " + setup.Run + ": " + Program + " exited before the setup was complete\n"
	if err := os.WriteFile(filepath.Join(runDir, UnstartedName), []byte(message), 0o640); err != nil {
		return fmt.Errorf("write the isolation config of %s: %w", setup.Run, err)
	}
	if err := os.WriteFile(filepath.Join(runDir, SetupName), data, 0o640); err != nil {
		return fmt.Errorf("write the isolation config of %s: %w", setup.Run, err)
	}
	return nil
}

// Read reads the Setup of a run, for dewar-container and the program that starts it. Because
// root acts on the file's contents, the directory must be owned by the caller.
func Read(runDir string) (Setup, error) {
	path := filepath.Join(runDir, SetupName)
	data, owner, err := safefile.Read(runDir, path, maxSetupSize)
	if err != nil {
		return Setup{}, fmt.Errorf("read the isolation config: %w", err)
	}
	if owner != os.Geteuid() {
		return Setup{}, fmt.Errorf("read the isolation config %s: the directory is owned by uid %d, and only that user can enter its isolation", path, owner)
	}
	var setup Setup
	if err := json.Unmarshal(data, &setup); err != nil {
		return Setup{}, fmt.Errorf("read the isolation config %s: %w", path, err)
	}
	if len(setup.Args) == 0 || !filepath.IsAbs(setup.Cwd) || !filepath.IsAbs(setup.TaskDir) || setup.Run == "" {
		return Setup{}, fmt.Errorf("read the isolation config %s: missing command, run, working directory or task directory", path)
	}
	return setup, nil
}

const (
	maxSetupSize   = 16 << 20 // the kernel accepts at most 6 MB of arguments and environment
	maxMessageSize = 4096     // bytes read from the unstarted file
)

// Unstarted reports whether an isolated run exited without executing its command, and why. The
// message is the first line of the unstarted file, followed in parentheses by the second, where
// the language runtime may have written a crash message. On error, it is unknown whether the
// command was executed.
func Unstarted(runDir string) (message string, unstarted bool, err error) {
	f, err := safefile.Open(runDir, filepath.Join(runDir, UnstartedName))
	if errors.Is(err, os.ErrNotExist) {
		return "", false, nil
	}
	var data []byte
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(f, maxMessageSize))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return "", false, fmt.Errorf("check whether the run was started: %w", err)
	}
	text := strings.ToValidUTF8(string(data), "?")
	message, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if detail, _, _ := strings.Cut(rest, "\n"); detail != "" {
		message += " (" + detail + ")"
	}
	return message, true, nil
}

// Available returns an error if the binary at path cannot set up isolation. Isolation requires
// root, which is checked first.
func Available(path string) error {
	if os.Geteuid() != 0 {
		return errors.New("isolation requires root; run the task as root, set users: private under isolation, or remove isolation")
	}
	return Installed(path)
}

// AvailableFor is like Available for a specific task. A task with private users does not
// require root.
func AvailableFor(t *task.Task, path string) error {
	if t.PrivateUsers() {
		return Installed(path)
	}
	return Available(path)
}

// Installed returns an error if there is no program at path.
func Installed(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("isolation requires %s, which is not installed; make builds it only if gcc and a static C library are available (Debian: gcc, libc6-dev)", path)
	case err != nil:
		return fmt.Errorf("isolation is unavailable: %w", err)
	case !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return fmt.Errorf("isolation is unavailable: %s is not an executable file", path)
	}
	return nil
}
