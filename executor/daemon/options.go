package daemon

import (
	"errors"
	"strconv"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/program/config"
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
		{title: "All tasks (Mesos and dewar run)", options: commonOptions()},
		{title: "Defaults for Mesos tasks", options: taskOptions()},
		{title: "Service discovery in ZooKeeper", options: announceOptions()},
		{title: "Host", options: hostOptions()},
		{title: "Configuration file", options: configOptions(), flagsOnly: true},
		{title: "Other actions", options: actionOptions(), flagsOnly: true},
	}
}

func commonOptions() []option {
	return []option{
		{
			name:         "path",
			placeholder:  "DIRS",
			defaultValue: sandbox.DefaultPath,
			help:         "PATH for tasks",
			set:          stringOption(func(s *settings) *string { return &s.path }),
		},
		{
			name:         "secrets",
			placeholder:  "DIR",
			defaultValue: sandbox.DefaultSecretsDir,
			help:         "directory containing task secrets",
			set:          stringOption(func(s *settings) *string { return &s.secrets }),
		},
		{
			name:        "notify-command",
			placeholder: "COMMAND",
			help:        "command to run with /bin/bash -c when a task fails, enters a crash loop or recovers",
			set:         stringOption(func(s *settings) *string { return &s.notify.Command }),
		},
		{
			name:        "notify-url",
			placeholder: "URL",
			help:        "URL to POST to when a task fails, enters a crash loop or recovers",
			set: func(s *settings, v string) error {
				s.notify.URL = v
				if v == "" {
					return nil
				}
				return task.CheckURL(v)
			},
		},
		{
			name:         "max-snooze",
			placeholder:  "DURATION",
			defaultValue: control.MaxSnooze.String(),
			help:         "maximum time for which health checks can be snoozed",
			set:          durationOption(func(s *settings) *task.Duration { return &s.maxSnooze }),
		},
		{
			name: "hide-task-limits",
			help: "enforce a task's ram and cpu_hard without showing them to runtimes such as the JVM",
			set:  boolOption(func(s *settings) *bool { return &s.hideTaskLimits }),
		},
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
		{
			name: "preserve-env",
			help: "pass the executor's environment to task processes",
			set:  boolOption(func(s *settings) *bool { return &s.defaults.PreserveEnv }),
		},
		{
			name:        "execute-as-user",
			placeholder: "USER",
			help:        "user that tasks run as (default: the job's role)",
			set:         stringOption(func(s *settings) *string { return &s.defaults.User }),
		},
		{
			name:         "stop-timeout",
			placeholder:  "DURATION",
			defaultValue: "60s",
			help:         "minimum grace period for stopping a task; 3s for a Mesos command task",
			set:          durationOption(func(s *settings) *task.Duration { return &s.defaults.Grace }),
		},
		{
			name:         "logger-destination",
			placeholder:  "DEST",
			defaultValue: string(defaults.Destination),
			help:         "where process output goes: file, console, both or none",
			set: func(s *settings, v string) error {
				return oneOf(&logger(s).Destination, v, task.ToFile, task.ToConsole, task.ToBoth, task.ToNone)
			},
		},
		{
			name:         "logger-mode",
			placeholder:  "MODE",
			defaultValue: string(defaults.Mode),
			help:         "standard or rotate; an explicit standard never trims logs to fit disk",
			set: func(s *settings, v string) error {
				s.defaults.KeepLogs = task.LogMode(v) == task.LogStandard
				return oneOf(&logger(s).Mode, v, task.LogStandard, task.LogRotate)
			},
		},
		{
			name:         "logger-size",
			placeholder:  "SIZE",
			defaultValue: defaults.Rotate.LogSize.String(),
			help:         "maximum size of a log file in rotate mode",
			set: func(s *settings, v string) (err error) {
				size, err := task.ParseSize(v)
				if err == nil && size <= 0 {
					err = errors.New("expected a positive size")
				}
				logger(s).Rotate.LogSize = size
				return err
			},
		},
		{
			name:         "logger-backups",
			placeholder:  "N",
			defaultValue: strconv.Itoa(defaults.Rotate.Backups),
			help:         "number of old log files to keep in rotate mode",
			set:          intOption(func(s *settings) *int { return &logger(s).Rotate.Backups }),
		},
	}
}

func announceOptions() []option {
	return []option{
		{
			name:        "announcer-ensemble",
			placeholder: "HOST:PORT,…",
			help:        "ZooKeeper servers; if unset, tasks are not announced",
			set:         stringOption(func(s *settings) *string { return &s.announce.Ensemble }),
		},
		{
			name:         "announcer-serverset-path",
			placeholder:  "PATH",
			defaultValue: "/aurora",
			help:         "root path of the ServerSets",
			set:          stringOption(func(s *settings) *string { return &s.announce.Root }),
		},
		{
			name: "announcer-allow-custom-serverset-path",
			help: "allow tasks to choose their own path with zk_path",
			set:  boolOption(func(s *settings) *bool { return &s.announce.CustomPath }),
		},
		{
			name:        "announcer-hostname",
			placeholder: "NAME",
			help:        "host name to announce (default: --hostname)",
			set:         stringOption(func(s *settings) *string { return &s.announce.Hostname }),
		},
		{
			name:        "announcer-zookeeper-auth-config",
			placeholder: "FILE",
			help:        "JSON file containing ZooKeeper credentials and ACLs",
			set:         stringOption(func(s *settings) *string { return &s.announce.AuthFile }),
		},
		{
			name: "announce-early",
			help: "announce a task when it starts, as Aurora does, instead of when it is healthy",
			set:  boolOption(func(s *settings) *bool { return &s.announce.Early }),
		},
	}
}

func hostOptions() []option {
	return []option{
		{
			name:        "hostname",
			placeholder: "NAME",
			help:        "host name used in templates (default: the agent's host name)",
			set:         stringOption(func(s *settings) *string { return &s.hostname }),
		},
		{
			name:        "libexec",
			placeholder: "DIR",
			help:        "directory containing dewar-shim (default: found relative to this program, or under /usr)",
			set:         stringOption(func(s *settings) *string { return &s.libexec }),
		},
		{
			name: "json",
			help: "use JSON instead of protobuf to talk to the agent, for debugging",
			set:  boolOption(func(s *settings) *bool { return &s.json }),
		},
	}
}

func configOptions() []option {
	return []option{
		{
			name:         "config",
			placeholder:  "FILE",
			defaultValue: config.TaskDefaultsFile,
			help:         "settings file; its keys are the flag names without --",
			set:          stringOption(func(s *settings) *string { return &s.config }),
		},
	}
}

func actionOptions() []option {
	return []option{
		{
			name: "check-config",
			help: "print the errors in the settings file, and exit with status 100 if there are any",
			set:  boolOption(func(s *settings) *bool { return &s.checkConfig }),
		},
		{
			name:        "can-take",
			placeholder: "DIR",
			help:        "exit with status 0 if this binary can take over the task in DIR",
			set:         stringOption(func(s *settings) *string { return &s.takeoverDir }),
		},
		{
			name:         "shim-protocol",
			placeholder:  "N",
			defaultValue: "1",
			help:         "protocol version of the task's shim, for --can-take",
			set:          intOption(func(s *settings) *int { return &s.protocol }),
		},
		{
			name: "version",
			help: "print the version",
			set:  boolOption(func(s *settings) *bool { return &s.printVersion }),
		},
		{
			name: "manual",
			help: "print this help as JSON",
			set:  boolOption(func(s *settings) *bool { return &s.manual }),
		},
		{
			name: "help",
			help: "print this help",
			set:  boolOption(func(s *settings) *bool { return &s.help }),
		},
	}
}
