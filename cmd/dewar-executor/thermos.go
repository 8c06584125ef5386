package main

import (
	"os"
	"strconv"
)

// thermosOption returns what a flag of thermos_executor is here, if it has another name or no
// equal. Aurora's scheduler gives the same flags to both executors.
func (r *reader) thermosOption(name string) (o option, known bool) {
	inUnit := func(ours, unit string) option {
		o := r.options[ours]
		o.set = func(s *settings, v string) error { return r.options[ours].set(s, v+unit) }
		return o
	}
	ignore := func(*settings, string) error { return nil }
	switch name {
	case "preserve_env":
		return r.options["preserve-env"], true
	case "runner-logger-destination":
		return r.options["logger-destination"], true
	case "runner-logger-mode":
		return r.options["logger-mode"], true
	case "runner-rotate-log-backups":
		return r.options["logger-backups"], true
	case "runner-rotate-log-size-mb":
		return inUnit("logger-size", "MB"), true
	case "stop_timeout_in_secs":
		return inUnit("stop-timeout", "s"), true
	case "nosetuid":
		return option{name: "execute-as-user", set: func(s *settings, v string) error {
			is, err := strconv.ParseBool(v)
			if is {
				s.defaults.User = strconv.Itoa(os.Geteuid())
			}
			return err
		}}, true
	case "announcer-enable", "no-create-user", "nosetuid-health-checks", "log_simple", "app_debug":
		return option{name: name, set: ignore}, true
	case "mesos-containerizer-path", "sandbox-mount-point", "checkpoint-root", "log_dir", "log_to_disk", "log_to_stderr":
		return option{name: name, value: "TEXT", set: ignore}, true
	}
	return option{}, false
}
