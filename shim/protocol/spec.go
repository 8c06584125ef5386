package protocol

import (
	"errors"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/sys"
)

// Spec describes a run to start. The supervisor writes it to the spec file before it requests
// the spawn, and the shim reads it.
type Spec struct {
	Args        []string // not empty; an Args[0] without a slash is looked up in Env's PATH after credentials change
	Env         []string // "NAME=value"; nothing else is inherited; the shim adds NOTIFY_SOCKET
	Secrets     []string // "NAME=path": more variables, whose values the shim reads from these files when it starts the run
	SecretFiles []string // "NAME=path": like Secrets, but the value is the path of an in-memory copy of the file
	Cwd         string   // absolute
	CwdExplicit bool     // the task specifies Cwd, so the user must have permission to enter it
	UID         int
	GID         int
	Groups      []int // supplementary; the run gets exactly these
	User        string
	Umask       int
	NoNewPrivs  bool
	NewKeyring  bool // the run gets its own session keyring instead of the shim's

	LogDir  string // of stdout and stderr, relative to the task's directory
	LogUID  int    // owner of the logs and $NOTIFY_SOCKET, for a command that starts as another user and changes credentials itself; 0 means UID
	LogGID  int    // 0 means GID
	Dest    LogDest
	Mode    LogMode
	LogSize int64 // maximum bytes per file in rotate mode
	Backups int   // number of rotated files to keep
	Trimmed bool  // the supervisor trims the logs, so they must stay under their names
	Merged  bool  // stderr shares the pipe and the log of stdout

	Notify       bool // give the run a $NOTIFY_SOCKET
	NotifyShared bool // any user may write to the socket, but only the shim's can reach it on the host
	Watchdog     bool // update the watchdog file on each WATCHDOG=1

	// These tell a contained shim whether its task is dead, if a failed disk leaves it without a supervisor.
	Server    bool // the task does not serve while the process is down
	Daemon    bool // the process is down even after an exit with status 0
	Ephemeral bool // the process does not keep the task alive

	Group   string   // directory of the v2 cgroup to start in; empty means the shim's cgroup
	Joins   []string // cgroup.procs files of v1 cgroups to join before any user code runs
	AllCPUs bool     // do not inherit the shim's CPU affinity, so that the cgroup's cpuset alone applies
	Rlimits []Rlimit // empty means the shim's limits, with its original RLIMIT_NOFILE
	Capped  []int    // resources in Rlimits that are defaults, and are clamped to what the shim may set
	Nice    int
	OOMAdj  int // oom_score_adj

	NiceExplicit   bool // the run fails to start if Nice cannot be set
	OOMAdjExplicit bool // the run fails to start if OOMAdj cannot be set

	// OOMBaseline has the OOM counters of the run's cgroups before its start. The supervisor stores
	// them here for itself, and the shim ignores them.
	OOMBaseline []int
}

// LogDest is where the output of a run goes.
type LogDest string

const (
	ToFile    LogDest = "file"
	ToConsole LogDest = "console"
	ToBoth    LogDest = "both"
	ToNone    LogDest = "none"
)

// LogMode is how the size of a log file is limited.
type LogMode string

const (
	LogStandard LogMode = "standard" // it is not
	LogRotate   LogMode = "rotate"   // by Spec.LogSize and Spec.Backups
)

// Rlimit is a resource limit of setrlimit(2). A limit of -1 means unlimited.
type Rlimit struct {
	Resource int // RLIMIT_*
	Soft     int
	Hard     int
}

// LogOwner returns the owner of the logs.
func (s *Spec) LogOwner() (uid, gid int) {
	uid, gid = s.UID, s.GID
	if s.LogUID != 0 {
		uid = s.LogUID
	}
	if s.LogGID != 0 {
		gid = s.LogGID
	}
	return uid, gid
}

// Append appends the encoded spec to b.
func (s *Spec) Append(b []byte) []byte {
	f := fieldCodec{b: AppendInt(b, "version", Version)}
	s.visitFields(&f)
	b = f.b
	for _, j := range s.Joins {
		b = AppendField(b, "join", j)
	}
	for _, secret := range s.Secrets {
		b = AppendField(b, "secret", secret)
	}
	for _, secret := range s.SecretFiles {
		b = AppendField(b, "secret_file", secret)
	}
	for _, a := range s.Args {
		b = AppendField(b, "arg", a)
	}
	for _, e := range s.Env {
		b = AppendField(b, "env", e)
	}
	return AppendInt(b, "end", 1)
}

// visitFields encodes or decodes all fields except the repeatable ones: arg, env, secret,
// secret_file and join.
func (s *Spec) visitFields(f *fieldCodec) {
	numberField(f, "uid", &s.UID)
	numberField(f, "gid", &s.GID)
	f.text("logdir", &s.LogDir)
	numberField(f, "log_uid", &s.LogUID)
	numberField(f, "log_gid", &s.LogGID)
	f.text("dest", (*string)(&s.Dest))
	f.text("mode", (*string)(&s.Mode))
	numberField(f, "log_size", &s.LogSize)
	numberField(f, "backups", &s.Backups)
	f.flag("trimmed", &s.Trimmed)
	f.flag("merged", &s.Merged)
	f.flag("notify", &s.Notify)
	f.flag("notify_shared", &s.NotifyShared)
	f.flag("watchdog", &s.Watchdog)
	f.flag("server", &s.Server)
	f.flag("daemon", &s.Daemon)
	f.flag("ephemeral", &s.Ephemeral)
	f.text("cwd", &s.Cwd)
	f.flag("cwd_asked", &s.CwdExplicit)
	f.text("user", &s.User)
	numberField(f, "umask", &s.Umask)
	f.flag("nnp", &s.NoNewPrivs)
	f.flag("new_keyring", &s.NewKeyring)
	f.list("groups", &s.Groups)
	f.text("group", &s.Group)
	f.flag("all_cpus", &s.AllCPUs)
	f.rlimits("rlimits", &s.Rlimits)
	f.list("capped", &s.Capped)
	numberField(f, "nice", &s.Nice)
	numberField(f, "oom_score_adj", &s.OOMAdj)
	f.flag("nice_asked", &s.NiceExplicit)
	f.flag("oom_asked", &s.OOMAdjExplicit)
	f.list("counts", &s.OOMBaseline)
}

// DecodeSpec parses and validates the content of a spec file.
func DecodeSpec(b []byte) (Spec, error) {
	var s Spec
	b = append([]byte(nil), b...)
	err := s.Parse(b, func(isEnv bool, value []byte) {
		if isEnv {
			s.Env = append(s.Env, sys.UnsafeString(value))
		} else {
			s.Args = append(s.Args, sys.UnsafeString(value))
		}
	})
	if err == nil {
		err = s.Check()
	}
	if err != nil {
		return Spec{}, err
	}
	return s, nil
}

// Parse decodes a spec file without validating it. All strings alias b. It calls visit for each
// argument and environment variable.
func (s *Spec) Parse(b []byte, visit func(isEnv bool, value []byte)) error {
	var e envelope
	f := fieldCodec{decoding: true, zeroCopy: true}
	err := EachField(b, func(key, value []byte) error {
		if done, err := e.consume(key, value); done || err != nil {
			return err
		}
		switch string(key) {
		case "arg":
			visit(false, value)
		case "env":
			visit(true, value)
		case "join":
			s.Joins = append(s.Joins, sys.UnsafeString(value))
		case "secret":
			s.Secrets = append(s.Secrets, sys.UnsafeString(value))
		case "secret_file":
			s.SecretFiles = append(s.SecretFiles, sys.UnsafeString(value))
		default:
			f.key, f.value = key, value
			s.visitFields(&f)
		}
		return f.err
	})
	if err == nil {
		err = e.check()
	}
	return err
}

// Check validates the spec and returns the first problem found.
func (s *Spec) Check() error {
	const maxID = 1<<32 - 2 // the next id, -1, means "do not change"
	switch {
	case len(s.Args) == 0 || s.Args[0] == "":
		return errors.New("missing command")
	case len(s.Cwd) == 0 || s.Cwd[0] != '/':
		return errors.New("invalid cwd " + strconv.Quote(s.Cwd) + ": expected an absolute path")
	case s.UID < 0 || s.UID > maxID || s.GID < 0 || s.GID > maxID,
		s.LogUID < 0 || s.LogUID > maxID || s.LogGID < 0 || s.LogGID > maxID:
		return errors.New("uid or gid is out of range")
	case s.Umask < 0 || s.Umask > 0o777:
		return errors.New("umask must be between 0 and 0777")
	case s.Dest != ToFile && s.Dest != ToConsole && s.Dest != ToBoth && s.Dest != ToNone:
		return errors.New("invalid dest " + strconv.Quote(string(s.Dest)) + ": expected file, console, both or none")
	case s.Mode != LogStandard && s.Mode != LogRotate:
		return errors.New("invalid mode " + strconv.Quote(string(s.Mode)) + ": expected standard or rotate")
	case s.Group != "" && s.Group[0] != '/':
		return errors.New("invalid group " + strconv.Quote(s.Group) + ": expected an absolute path")
	case s.Mode == LogRotate && (s.LogSize <= 0 || s.Backups < 0):
		return errors.New("mode rotate requires a positive log_size and non-negative backups")
	}
	return CheckRelative("logdir", s.LogDir)
}

// CheckRelative returns an error unless path is inside the task directory: it must be relative
// and have no empty, "." or ".." component.
func CheckRelative(label, path string) error {
	if strings.Contains(path, "\x00") {
		return errors.New(label + " contains a NUL byte")
	}
	for part := range strings.SplitSeq(path, "/") {
		if part == "" || part == "." || part == ".." {
			return errors.New("invalid " + label + " " + strconv.Quote(path) + ": expected a path inside the task directory")
		}
	}
	return nil
}
