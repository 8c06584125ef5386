package sandbox

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/task"
)

// DefaultPath is the PATH of a process, unless the executor is configured otherwise.
const DefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Profile is the file in the sandbox that bash reads before it runs a process' cmdline.
const Profile = ".thermos_profile"

// EnvConfig holds the inputs that determine the environment of one run.
type EnvConfig struct {
	TaskID     string
	Run        task.RunID
	Sandbox    string            // absolute path
	TmpDir     string            // empty: the real path of the sandbox's .tmp
	User       string            // user name
	Path       string            // empty: DefaultPath
	Lang       string            // from the executor's environment; empty: not set
	TZ         string            // from the executor's environment; empty: not set
	Shell      string            // empty: not set
	Base       map[string]string // the caller's environment, with --preserve-env
	Env        map[string]string // from the process' definition
	Storage    map[string]string // see StoragePaths
	Profile    bool              // .thermos_profile exists
	StopReason string            // stop reason, for runs started because the task is stopping; otherwise empty
}

// Environ returns the environment of a run as NAME=value, sorted by name.
//
// Variables from the process definition override Dewar's, and Dewar's override the caller's
// environment, except for the caller's PATH, LANG, TZ and SHELL. The DEWAR_ variables, which identify
// a run's orphans, cannot be overridden. Nor can NOTIFY_SOCKET, which the shim adds. The caller's own
// NOTIFY_SOCKET, PWD and service manager watchdog settings are dropped.
func Environ(s EnvConfig) []string {
	env := make(map[string]string, len(s.Base)+len(s.Env)+12)
	setUnlessEmpty(env, "LANG", s.Lang)
	setUnlessEmpty(env, "TZ", s.TZ)
	setUnlessEmpty(env, "SHELL", s.Shell)
	env["PATH"] = s.Path
	if s.Path == "" {
		env["PATH"] = DefaultPath
	}
	maps.Copy(env, s.Base)
	for _, name := range []string{"WATCHDOG_USEC", "WATCHDOG_PID", "PWD"} {
		delete(env, name)
	}

	env["HOME"] = s.Sandbox
	env["TMPDIR"] = cmp.Or(s.TmpDir, s.Sandbox+"/"+tmpName)
	env["USER"] = s.User
	env["LOGNAME"] = s.User
	if s.Profile {
		env["BASH_ENV"] = s.Sandbox + "/" + Profile
	}
	for _, name := range slices.Sorted(maps.Keys(s.Storage)) { // of a-b and a_b, the latter gets the variable
		env[task.Storage{Name: name}.Variable()] = s.Storage[name]
	}
	maps.Copy(env, s.Env)
	delete(env, "NOTIFY_SOCKET")

	env["DEWAR_TASK_ID"] = s.TaskID
	env["DEWAR_PROCESS"] = s.Run.Process
	env["DEWAR_RUN"] = strconv.Itoa(s.Run.Run)
	setUnlessEmpty(env, StopReasonEnv, s.StopReason)
	return FormatEnv(env)
}

func setUnlessEmpty(env map[string]string, name, value string) {
	if value != "" {
		env[name] = value
	}
}

// FormatEnv returns NAME=value for each variable, sorted.
func FormatEnv(env map[string]string) []string {
	out := make([]string, 0, len(env))
	for _, name := range slices.Sorted(maps.Keys(env)) {
		out = append(out, name+"="+env[name])
	}
	return out
}
