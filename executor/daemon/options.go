package daemon

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/internal/config"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// settings holds all options. A zero value selects the default that the option's help text
// describes.
type settings struct {
	dir         string // task directory
	underMesos  bool   // the directory belongs to a Mesos container
	takeoverDir string // only check whether this binary could take over the task in this directory
	protocol    int    // shim protocol version for takeoverDir

	path      string
	maxSnooze task.Duration
	secrets   string
	notify    task.Notify
	libexec   string

	hideTaskLimits bool

	hostname string
	json     bool
	defaults taskinfo.Defaults
	announce announce.Config

	config       string   // path of the configuration file
	configText   string   // text of the configuration file, if it has any entries
	configErr    error    // why the configuration file is ignored
	envWarnings  []string // warnings about the environment
	version      string   // of this program
	checkConfig  bool
	printVersion bool
	help         bool
	manual       bool // print a description of the options, for packaging/pages
}

// option is a flag --name. In most sections it is also a variable DEWAR_NAME and a key in the
// configuration file.
type option struct {
	name         string
	placeholder  string // empty for a boolean flag
	defaultValue string // shown in the help, if not empty
	help         string
	set          func(s *settings, value string) error
}

// section is a group of options in the help, in display order.
type section struct {
	title     string
	options   []option
	flagsOnly bool // not settable in the environment or the file
}

func sections() []section {
	return []section{
		{"All tasks (Mesos and dewar run)", commonOptions(), false},
		{"Defaults for Mesos tasks", taskOptions(), false},
		{"Service discovery in ZooKeeper", announceOptions(), false},
		{"Host", []option{
			{"hostname", "NAME", "", "host name used in templates (default: the agent's host name)", stringOption(func(s *settings) *string { return &s.hostname })},
			{"libexec", "DIR", "", "directory containing dewar-shim (default: found relative to this program, or under /usr)", stringOption(func(s *settings) *string { return &s.libexec })},
			{"json", "", "", "use JSON instead of protobuf to talk to the agent, for debugging", boolOption(func(s *settings) *bool { return &s.json })},
		}, false},
		{"Configuration file", []option{
			{"config", "FILE", config.TaskDefaultsFile, "settings file; its keys are the flag names without --", stringOption(func(s *settings) *string { return &s.config })},
		}, true},
		{"Other actions", []option{
			{"check-config", "", "", "print the errors in the settings file, and exit with status 100 if there are any", boolOption(func(s *settings) *bool { return &s.checkConfig })},
			{"can-take", "DIR", "", "exit with status 0 if this binary can take over the task in DIR", stringOption(func(s *settings) *string { return &s.takeoverDir })},
			{"shim-protocol", "N", "1", "protocol version of the task's shim, for --can-take", intOption(func(s *settings) *int { return &s.protocol })},
			{"version", "", "", "print the version", boolOption(func(s *settings) *bool { return &s.printVersion })},
			{"manual", "", "", "print this help as JSON", boolOption(func(s *settings) *bool { return &s.manual })},
			{"help", "", "", "print this help", boolOption(func(s *settings) *bool { return &s.help })},
		}, true},
	}
}

func commonOptions() []option {
	return []option{
		{"path", "DIRS", sandbox.DefaultPath, "PATH for tasks", stringOption(func(s *settings) *string { return &s.path })},
		{"secrets", "DIR", sandbox.DefaultSecretsDir, "directory containing task secrets", stringOption(func(s *settings) *string { return &s.secrets })},
		{"notify-command", "COMMAND", "", "command to run with /bin/bash -c when a task fails, enters a crash loop or recovers", stringOption(func(s *settings) *string { return &s.notify.Command })},
		{"notify-url", "URL", "", "URL to POST to when a task fails, enters a crash loop or recovers", func(s *settings, v string) error {
			s.notify.URL = v
			if v == "" {
				return nil
			}
			return task.CheckURL(v)
		}},
		{"max-snooze", "DURATION", control.MaxSnooze.String(), "maximum time for which health checks can be snoozed", durationOption(func(s *settings) *task.Duration { return &s.maxSnooze })},
		{"hide-task-limits", "", "", "enforce a task's ram and cpu_hard without showing them to runtimes such as the JVM", boolOption(func(s *settings) *bool { return &s.hideTaskLimits })},
	}
}

func taskOptions() []option {
	logger := func(s *settings) *task.Logger {
		if s.defaults.Logger == (task.Logger{}) {
			s.defaults.Logger = task.DefaultLogger()
		}
		return &s.defaults.Logger
	}
	defaults := task.DefaultLogger()
	return []option{
		{"preserve-env", "", "", "pass the executor's environment to task processes", boolOption(func(s *settings) *bool { return &s.defaults.PreserveEnv })},
		{"execute-as-user", "USER", "", "user that tasks run as (default: the job's role)", stringOption(func(s *settings) *string { return &s.defaults.User })},
		{"stop-timeout", "DURATION", "60s", "minimum grace period for stopping a task; 3s for a Mesos command task", durationOption(func(s *settings) *task.Duration { return &s.defaults.Grace })},
		{"logger-destination", "DEST", string(defaults.Destination), "where process output goes: file, console, both or none", func(s *settings, v string) error {
			return oneOf(&logger(s).Destination, v, task.ToFile, task.ToConsole, task.ToBoth, task.ToNone)
		}},
		{"logger-mode", "MODE", string(defaults.Mode), "standard or rotate; an explicit standard never trims logs to fit disk", func(s *settings, v string) error {
			s.defaults.KeepLogs = task.LogMode(v) == task.LogStandard
			return oneOf(&logger(s).Mode, v, task.LogStandard, task.LogRotate)
		}},
		{"logger-size", "SIZE", defaults.Rotate.LogSize.String(), "maximum size of a log file in rotate mode", func(s *settings, v string) (err error) {
			size, err := task.ParseSize(v)
			if err == nil && size <= 0 {
				err = errors.New("expected a positive size")
			}
			logger(s).Rotate.LogSize = size
			return err
		}},
		{"logger-backups", "N", strconv.Itoa(defaults.Rotate.Backups), "number of old log files to keep in rotate mode", intOption(func(s *settings) *int { return &logger(s).Rotate.Backups })},
	}
}

func announceOptions() []option {
	return []option{
		{"announcer-ensemble", "HOST:PORT,…", "", "ZooKeeper servers; if unset, tasks are not announced", stringOption(func(s *settings) *string { return &s.announce.Ensemble })},
		{"announcer-serverset-path", "PATH", "/aurora", "root path of the ServerSets", stringOption(func(s *settings) *string { return &s.announce.Root })},
		{"announcer-allow-custom-serverset-path", "", "", "allow tasks to choose their own path with zk_path", boolOption(func(s *settings) *bool { return &s.announce.CustomPath })},
		{"announcer-hostname", "NAME", "", "host name to announce (default: --hostname)", stringOption(func(s *settings) *string { return &s.announce.Hostname })},
		{"announcer-zookeeper-auth-config", "FILE", "", "JSON file containing ZooKeeper credentials and ACLs", stringOption(func(s *settings) *string { return &s.announce.AuthFile })},
		{"announce-early", "", "", "announce a task when it starts, as Aurora does, instead of when it is healthy", boolOption(func(s *settings) *bool { return &s.announce.Early })},
	}
}

func stringOption(field func(*settings) *string) func(*settings, string) error {
	return func(s *settings, v string) error { *field(s) = v; return nil }
}

func boolOption(field func(*settings) *bool) func(*settings, string) error {
	return func(s *settings, v string) error {
		enabled, err := strconv.ParseBool(v)
		if err != nil {
			return errors.New("expected true or false")
		}
		*field(s) = enabled
		return nil
	}
}

func intOption(field func(*settings) *int) func(*settings, string) error {
	return func(s *settings, v string) error {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 {
			return errors.New("expected a non-negative integer")
		}
		*field(s) = n
		return nil
	}
}

func durationOption(field func(*settings) *task.Duration) func(*settings, string) error {
	return func(s *settings, v string) error {
		d, err := task.ParseDuration(v)
		if err != nil || d <= 0 {
			return errors.New("expected a positive duration (example: 90s)")
		}
		*field(s) = d
		return nil
	}
}

func oneOf[T ~string](field *T, v string, allowed ...T) error {
	if !slices.Contains(allowed, T(v)) {
		return fmt.Errorf("expected one of %v", allowed)
	}
	*field = T(v)
	return nil
}
