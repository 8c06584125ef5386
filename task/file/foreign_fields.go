package file

import (
	"strings"
)

// foreignFieldHints maps fields of Compose, Kubernetes, Nomad, systemd, supervisord and pm2 files to
// their Dewar equivalents, keyed by the name of the structure in which users write them.
var foreignFieldHints = map[string]map[string]string{
	"a file": {
		"variable":  valuesHint,
		"variables": valuesHint,
		"vars":      valuesHint,
	},
	"a task": {
		"apiVersion":     "Dewar's own format; " + migrationHint,
		"livenessProbe":  livenessHint,
		"readinessProbe": readinessHint,
		"volumes":        storageHint,
		"apps":           processHint,
		"command":        processHint,
		"cmdline":        processHint,
		"cron_schedule":  `jobs: [{role: ROLE, environment: ENVIRONMENT, cron_schedule: "0 3 * * *", task: {...}}] for a cron job on a cluster`,
		"depends_on":     "after: [{process: NAME, when: started}] in the dependent process",
		"environment":    "env: {NAME: VALUE}",
		"healthcheck":    "check: {shell: COMMAND}",
		"instances":      jobHint,
		"replicas":       jobHint,
		"role":           jobHint,
		"service":        jobHint,
		"programs":       processHint,
		"services":       processHint,
		"secrets":        "secrets: {VARIABLE: SECRET} in each process that needs them",
		"secret_files":   "secret_files: {VARIABLE: SECRET} in each process that needs them",
	},
	"a process": {
		"autorestart":       "restart: always, or on-failure",
		"cmd":               commandHint,
		"command":           commandHint,
		"depends_on":        "after: [{process: NAME, when: started}] (or when: healthy, ready or success)",
		"directory":         directoryHint,
		"entrypoint":        commandHint,
		"environment":       "env: {NAME: VALUE}",
		"exec":              commandHint,
		"healthcheck":       "check: {shell: COMMAND}",
		"livenessProbe":     livenessHint,
		"readinessProbe":    readinessHint,
		"mem_limit":         "resources: {ram: 512MB}",
		"ports":             "ports: {http: 8080} in the task, or {{ports.http}} where the command needs a free port",
		"script":            commandHint,
		"startretries":      "max_failures: 3",
		"stop_grace_period": "stop_timeout: 10s",
		"stopwaitsecs":      "stop_timeout: 10s",
		"volumes":           "isolation: {volumes: [{source: DIRECTORY, target: DIRECTORY}]} in the task; without isolation, all host files are visible; for persistent data, use storage",
		"working_dir":       directoryHint,

		// systemd
		"After":            afterHint,
		"Environment":      "env: {NAME: VALUE}",
		"EnvironmentFile":  "env_file: FILE",
		"ExecStart":        commandHint,
		"ExecStartPre":     "a separate process, and after: [NAME] in this one",
		"ExecStop":         "pre_stop: {cmdline: COMMAND}",
		"Group":            "user: USER:GROUP",
		"KillMode":         stopToHint,
		"KillSignal":       "stop_signal: INT",
		"LimitNOFILE":      "rlimits: {NAME: LIMIT}, with the name nofile",
		"MemoryMax":        "resources: {ram: 512MB}",
		"CPUQuota":         "resources: {cpu_hard: 0.5}",
		"OnFailure":        "notify: {command: COMMAND} in the task",
		"Requires":         afterHint,
		"Restart":          "restart: always, or on-failure",
		"RestartSec":       "min_duration: 2s",
		"TimeoutStopSec":   "stop_timeout: 10s, where 0 kills at once",
		"Type":             "a command that stays in the foreground; READY=1 works without any field",
		"User":             "user: USER",
		"WatchdogSec":      "check: {notify: {max_age: 30s}}",
		"WorkingDirectory": directoryHint,

		// supervisord
		"autostart":               "nothing, because every process starts with its task",
		"killasgroup":             "nothing, because SIGKILL always reaches every process of a run",
		"numprocs":                "a separate process for each copy, such as {<<: *worker, name: worker-2} with a YAML anchor",
		"priority":                afterHint,
		"redirect_stderr":         "stderr: stdout",
		"startsecs":               "a check with initial_interval: 15s",
		"stderr_logfile":          logFileHint,
		"stdout_logfile":          logFileHint,
		"stdout_logfile_backups":  logRotationHint,
		"stdout_logfile_maxbytes": logRotationHint,
		"stopasgroup":             stopToHint,
		"stopsignal":              "stop_signal: INT",

		// pm2
		"kill_timeout":       "stop_timeout: 10s",
		"max_memory_restart": "resources: {ram: 512MB}",
	},
	"a job": {
		"count":          "instances: 3",
		"env":            "task: {env: {NAME: VALUE}}",
		"livenessProbe":  livenessHint,
		"namespace":      "environment: NAME",
		"readinessProbe": readinessHint,
		"processes":      "task: {processes: [...]}",
		"replicas":       "instances: 3",
		"resources":      "task: {resources: {cpu: 0.5, ram: 128MB}}",
		"schedule":       `cron_schedule: "0 3 * * *"`,
		"type":           "service: true for a service; without it, this is a batch job",
		"update":         "update_config: {batch_size: 1, canary: 1}",
		"volumes":        storageHint,
	},
	"resources": {
		"limits":   "cpu: 0.5 and ram: 128MB directly in resources",
		"mem":      "ram: 128MB",
		"memory":   "ram: 128MB",
		"requests": "cpu: 0.5 and ram: 128MB directly in resources",
	},
	"isolation": {"publish": "publish: {http: 80} in the task, next to isolation"},
	"a check": {
		"retries":      "max_consecutive_failures: 2 to act on the third consecutive failure",
		"start_period": "initial_interval: 15s",
		"test":         "shell: COMMAND, or argv: [PROGRAM, ARGUMENT]",
	},
}

const (
	jobHint         = "jobs: [{role: ROLE, environment: ENVIRONMENT, service: true, instances: 3, task: {...}}] for a job on a cluster"
	processHint     = "processes: [{name: NAME, cmdline: COMMAND}]"
	commandHint     = "cmdline: COMMAND for a bash command, or argv: [PROGRAM, ARGUMENT]"
	directoryHint   = "cwd: DIRECTORY, which may be relative to this file"
	livenessHint    = "check: {http: {port: http, path: /health}} in the process"
	readinessHint   = "check: {role: readiness, http: {port: http, path: /ready}} in the process"
	storageHint     = "storage: [{name: data, size: 1GB}] in the task"
	afterHint       = "after: [NAME]"
	stopToHint      = "stop_to: main to signal only the main process, or group (the default) to signal all"
	logFileHint     = `"dewar logs" to read the output, which is kept in the sandbox`
	logRotationHint = "logger: {mode: rotate, rotate: {log_size: 10MB, backups: 3}}"
	valuesHint      = "values: {NAME: DEFAULT}"
	migrationHint   = `see the manual's migration guides, or run "dewar init --job" for an example`
)

// mapExamples complete the error about a map that other tools write as a list, by field.
var mapExamples = map[string]string{
	"env":   " (example: env: {NAME: VALUE})",
	"ports": " (example: ports: {http: 8080})",
}

// isProcfile reports whether an unknown field of parent is a line of a Procfile: a name and a
// command, in place of the task's processes.
func isProcfile(structName string, parent *node, m member) bool {
	return structName == "a task" && parent.field("processes") == nil &&
		m.value.kind == scalar && strings.ContainsAny(m.value.text, " /")
}
