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
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// Program is the name of the program that sets up isolation.
const Program = "dewar-container"

// Find returns the path of Program for the supervisor at the given path: beside it, with links
// resolved, or where packages install it. It does not report that the program is missing; Available
// does.
func Find(supervisor string) string { return FindBeside(supervisor, Program) }

// FindBeside is Find for any program of ours that packages install outside of PATH.
func FindBeside(supervisor, program string) string {
	packaged := "/usr/libexec/dewar/" + program
	if real, err := filepath.EvalSymlinks(supervisor); err == nil {
		supervisor = real
	}
	beside := filepath.Join(filepath.Dir(supervisor), program)
	if _, err := os.Stat(beside); errors.Is(err, os.ErrNotExist) {
		if _, err := os.Stat(packaged); err == nil {
			return packaged
		}
	}
	return beside
}

// Names of files in a run's directory.
const (
	SetupName     = "walls"
	UnstartedName = "unstarted"
	StateName     = "box" // a directory of dewar-container's, used to enter the run later
)

// BoxID is libcontainer's id of the run. It is always the same, because each run has a directory of
// its own.
const BoxID = "run"

// Setup describe the isolation that dewar-container sets up for one run, and the command that it
// executes inside.
type Setup struct {
	TaskDir string `json:"task_dir"` // absolute
	Run     string `json:"run"`      // "web/3", for messages

	Args        []string               `json:"args"`                   // if Args[0] has no slash, it is looked up in PATH, inside, as the user
	Env         []string               `json:"env"`                    // the whole environment of the command, except NOTIFY_SOCKET and Secrets; the helper itself gets none of it
	Secrets     []string               `json:"secrets,omitempty"`      // names of variables that the command gets from the helper's own environment
	SecretFiles []string               `json:"secret_files,omitempty"` // likewise, but they name open files of the helper, which the command inherits
	Cwd         string                 `json:"cwd"`                    // absolute, as seen from inside
	UID         int                    `json:"uid"`
	GID         int                    `json:"gid"`
	Groups      []int                  `json:"groups,omitempty"` // supplementary groups; the command has no others
	Umask       task.Umask             `json:"umask"`
	NoNewPrivs  bool                   `json:"no_new_privs,omitempty"`
	Rlimits     map[string]task.Rlimit `json:"rlimits,omitempty"`  // applied to the command alone, not to dewar-container
	Defaults    []string               `json:"defaults,omitempty"` // those of Rlimits that are defaults, and may be lowered to the hard limit

	Isolation task.Isolation `json:"isolation"`
	Image     string         `json:"image,omitempty"` // path of the description of the image that becomes /; empty: none
	Users     *Users         `json:"users,omitempty"` // UID, GID and Groups are ids in there; nil: the machine's
}

// Users describes the user namespace of a task. For an ordinary user, outside is its outer namespace.
type Users struct {
	userns.Map
	MapLayers bool `json:"map_layers,omitempty"` // the kernel maps the owners of the image; otherwise a copy has them
	OnDisk    int  `json:"on_disk,omitempty"`    // first id of the range that stands for the task's in volumes; 0: the ids inside do
}

// Outside returns the command's user and group as dewar-container sees them.
func (w *Setup) Outside() (uid, gid int) {
	if w.Users == nil {
		return w.UID, w.GID
	}
	uid, _ = w.Users.UIDs.Outside(w.UID)
	gid, _ = w.Users.GIDs.Outside(w.GID)
	return uid, gid
}

// Command returns what the shim executes, as its own user, for an isolated run.
func Command(program, runDir string) []string { return []string{program, "run", runDir} }

// Write writes the two files into a run's directory: unstarted with a sentence that holds until the
// isolation is set up, and w. Existing files are replaced.
func Write(runDir string, w Setup) error {
	data, err := json.Marshal(w)
	if err != nil {
		return fmt.Errorf("write the isolation of %s: %w", w.Run, err)
	}
	sentence := "set up the isolation of " + w.Run + ": " + Program + " ended before it was done\n"
	if err := os.WriteFile(filepath.Join(runDir, UnstartedName), []byte(sentence), 0o640); err != nil {
		return fmt.Errorf("write the isolation of %s: %w", w.Run, err)
	}
	if err := os.WriteFile(filepath.Join(runDir, SetupName), data, 0o640); err != nil {
		return fmt.Errorf("write the isolation of %s: %w", w.Run, err)
	}
	return nil
}

// Read reads the description of a run. dewar-container uses it, and the program that starts
// dewar-container. Because root does what the file says, the file must be in a directory that
// belongs to the caller.
func Read(runDir string) (Setup, error) {
	path := filepath.Join(runDir, SetupName)
	data, owner, err := safefile.Read(runDir, path, maxSetup)
	if err != nil {
		return Setup{}, fmt.Errorf("read the isolation: %w", err)
	}
	if owner != os.Geteuid() {
		return Setup{}, fmt.Errorf("read the isolation in %s: the directory belongs to uid %d, and only that user can enter its isolation", path, owner)
	}
	var w Setup
	if err := json.Unmarshal(data, &w); err != nil {
		return Setup{}, fmt.Errorf("read the isolation in %s: %w", path, err)
	}
	if len(w.Args) == 0 || !filepath.IsAbs(w.Cwd) || !filepath.IsAbs(w.TaskDir) || w.Run == "" {
		return Setup{}, fmt.Errorf("read the isolation in %s: there is no command, run, working directory or task", path)
	}
	return w, nil
}

const (
	maxSetup     = 16 << 20 // the kernel accepts at most 6 MB of arguments and environment
	mostSentence = 4096     // bytes that are read of the file unstarted
)

// Unstarted says whether the command of an isolated run that has ended was never executed, and why.
// The sentence is the file's first line, followed in brackets by its second, in which a runtime may
// have written why it died. An error means that it is unknown whether the command was executed.
func Unstarted(runDir string) (sentence string, unstarted bool, err error) {
	f, err := safefile.Open(runDir, filepath.Join(runDir, UnstartedName))
	if errors.Is(err, os.ErrNotExist) {
		return "", false, nil
	}
	var data []byte
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(f, mostSentence))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return "", false, fmt.Errorf("read whether the run was started: %w", err)
	}
	text := strings.ToValidUTF8(string(data), "?")
	sentence, more, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if last, _, _ := strings.Cut(more, "\n"); last != "" {
		sentence += " (" + last + ")"
	}
	return sentence, true, nil
}

// Available returns an error if the program at path cannot set up isolation. Isolation needs root:
// for other users the error says that first.
func Available(path string) error {
	if os.Geteuid() != 0 {
		return errors.New("isolate a task: only root can; run the task as root, set users: private in its isolation, or remove isolation from it")
	}
	return Installed(path)
}

// AvailableFor is Available for one task: with private users it needs no root.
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
		return fmt.Errorf("isolate a task: %s is not there: it is the one program that is built with cgo, by make where gcc and a static C library are (Debian: gcc, libc6-dev)", path)
	case err != nil:
		return fmt.Errorf("isolate a task: look at %s: %w", path, err)
	case !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return fmt.Errorf("isolate a task: %s is not a program", path)
	}
	return nil
}
