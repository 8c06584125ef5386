package service

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// This file classifies every field of task.Job for tokens that are limited to roles. A field that
// is in neither table is denied when it is set. Keep docs/operations/security.md in step.
//
// Before you allow a field, follow its value through the scheduler, the executor, the supervisor,
// the shim, dewar-container and dewar-image. Any of them may act on it as root. A string can
// contain templates, which are bound after this check, and literal braces ({{&x}}), which most
// validation skips.

// allowedFields lists, by type of package task, the JSON names of the fields in which any valid
// value is safe. The fields of a nested struct are classified separately.
var allowedFields = map[string]string{
	"Job": `name role environment cluster instances everywhere service tier priority contact metadata constraints placement
		max_task_failures partition_policy update_config cron_schedule cron_timezone cron_collision_policy misfire sla_policy
		shutdown_delay restart_budget reschedule_after compatibility task`,
	"PartitionPolicy": `reschedule delay_secs keep`,
	"UpdateConfig": `batch_size batch_sizes wait_for_batch_completion autopause_after_batch canary auto_promote watch start_timeout
		max_per_instance_failures max_failures rollback_on_failure sla_aware overlap pulse_interval`,
	"SLAPolicy":     `count percentage duration status_key`,
	"RestartBudget": `max_unavailable timeout`,
	"InstanceLimit": `value percent`,

	"Task": `name processes constraints resources max_failures max_concurrency finalization_wait isolation oom disk_action keep_logs check
		lifecycle announce notify ports storage artifacts files allow_users behaviors`,
	"Process": `name cmdline argv max_failures daemon ephemeral final min_duration backoff logger stderr max_runtime env resources
		after ready_timeout stop_signal stop_to stop_timeout leave pid1 stay_up checks pre_stop`,
	"Attributes": `umask cwd`, // the directory is entered as the process's user
	"Rlimit":     `soft hard`, // see the rule for rlimits
	"Constraint": `order`,
	"Edge":       `process when on_lost`,
	"Backoff":    `max reset`,
	"Logger":     `destination mode rotate`,
	"Rotate":     `log_size backups`,
	"Resources":  `cpu cpu_hard ram ram_soft io cpuset disk gpu`,
	"IO":         `read write`,
	"Isolation":  `pid tmp shm ipc uts hostname read_only hidden`,
	"Storage":    `name size path`,              // the directory belongs to the instance, and the path is inside an image
	"Artifact":   `url sha256 dest unpack mode`, // downloaded and unpacked as the task's user
	"File":       `path content mode template`,  // written below the task's directory before any process runs
	"Announce":   `primary_port portmap`,

	// Commands run, files are opened and sockets are created with the IDs of the process.
	"Check": `name role action http tcp shell argv env grpc file notify interval timeout initial_interval max_consecutive_failures
		min_consecutive_successes max_inconclusive inconclusive_for capture`,
	"HTTPCheck":     `host port endpoint method headers expected_response expected_response_code tls`,
	"TCPCheck":      `host port send expect`,
	"GRPCCheck":     `host port service tls`,
	"FileCheck":     `path max_age`,
	"NotifyCheck":   `max_age`,
	"TLS":           `ca server_name skip_verify`,
	"Lifecycle":     `http`,
	"HTTPLifecycle": `port graceful_shutdown_endpoint graceful_shutdown_wait shutdown_endpoint shutdown_wait`,
	"PreStop":       `cmdline argv http timeout`,
	"Notify":        `command url`,
}

// restrictedFields holds the rules for the other fields, by type and JSON name.
var restrictedFields = map[string]fieldRule{
	"SLAPolicy.coordinator_url": deny("the scheduler would send requests to it"),

	"Task.user":         restrict(checkUser),
	"Task.no_new_privs": require(func(on bool) bool { return on }, "must be true"),
	"Task.publish":      deny("root would listen on the host's ports"),

	"Process.user":         restrict(checkUser),
	"Process.secrets":      restrict(checkSecrets),
	"Process.secret_files": restrict(checkSecrets),

	"Storage.user": restrict(checkUser),

	"Attributes.rlimits":       restrict(checkRlimits),
	"Attributes.nice":          atLeast(task.DefaultNice),
	"Attributes.oom_score_adj": atLeast(task.DefaultOOMScoreAdj),
	"Attributes.image":         restrict(checkImage),

	"Resources.swap": deny("agents do not account for swap"),
	"Resources.pids": atMost(task.DefaultPids),
	"IO.weight":      atMost(defaultIOWeight),

	"Isolation.users":   restrict(checkUserNamespace),
	"Isolation.network": require(func(n task.Network) bool { return n == task.NetworkHost || n == task.NetworkNone }, "must be host or none, because root forwards the traffic of a private network"),
	"Isolation.rootfs":  deny("root would mount a host path"),
	"Isolation.volumes": deny("root would mount host paths"),
	"Isolation.seccomp": require(func(s task.Seccomp) bool { return s == task.SeccompDefault }, "must be default"),

	"Isolation.capabilities": require(func(names []string) bool { return len(names) == 0 }, "must be empty"),

	"Announce.zk_path": deny("the task could be announced as another role's service"),

	"HTTPCheck.socket": deny(socketReason),
	"TCPCheck.socket":  deny(socketReason),
}

const (
	defaultIOWeight = 100 // the kernel's

	// A server that identifies its clients by pid would see the supervisor, which is root.
	socketReason = "the supervisor would connect to the Unix socket; use a port or a command"
)

func checkUser(j *task.Job, user string) string {
	if user == "" || user == j.Role {
		return ""
	}
	return fmt.Sprintf("must be omitted or the job's role (%s), not %s", j.Role, task.Quote(user))
}

// reservedVariable matches the variables that configure the C library, the Go runtime,
// libcontainer or Dewar. The internal variables of the last two start with an underscore, so all
// such names are reserved.
var reservedVariable = regexp.MustCompile(`^(_|LD_|GLIBC_|GCONV_|MALLOC_|LC_)|^(PATH|TMPDIR|LOCPATH|NLSPATH|LANG|LANGUAGE|TZ|TZDIR|ZONEINFO|HOSTALIASES|LOCALDOMAIN|RES_OPTIONS|NOTIFY_SOCKET|GO(DEBUG|GC|MAXPROCS|MEMLIMIT|TRACEBACK))$`)

// checkSecrets checks the names of variables. In an isolated task, secrets pass through the
// environment of dewar-container. The files are always in the directory of the job's role.
func checkSecrets(_ *task.Job, secrets map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if reservedVariable.MatchString(name) {
			return fmt.Sprintf("must not set %s, which could affect a program that runs as root", task.Quote(name))
		}
	}
	return ""
}

func checkRlimits(_ *task.Job, limits map[string]task.Rlimit) string {
	defaults := task.DefaultRlimits()
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		limit, hasDefault := defaults[name]
		switch {
		case !hasDefault:
			return fmt.Sprintf("must not set %s, which could exceed the host's limit", name)
		case limits[name].Hard > limit.Hard:
			return fmt.Sprintf("must not raise %s above %d", name, limit.Hard)
		}
	}
	return ""
}

// imageID matches the ID, or a prefix of it, by which a host's store finds any of its images.
var imageID = regexp.MustCompile(`^(sha256:)?[0-9a-f]{6,}$`)

func checkImage(_ *task.Job, image string) string {
	isPath := strings.HasPrefix(image, "/") || strings.Contains(image, "//") // a store finds /x as library//x too
	if isPath || imageID.MatchString(image) || strings.Contains(image, "{{") {
		return "must be a registry reference, not a host path, an image ID or a template"
	}
	return ""
}

func checkUserNamespace(j *task.Job, users task.Scope) string {
	if users == "" || users == task.Private || len(j.Task.ImageNames()) == 0 {
		return ""
	}
	return "must be private, because the image's user could be the host's root"
}
