package file

import "strings"

// elsewhere has fields of the files of compose, supervisord and pm2, by the structure in
// which people write them, and what is written here.
var elsewhere = map[string]map[string]string{
	"a task": {
		"apps":        aProcess,
		"command":     aProcess,
		"cmdline":     aProcess,
		"depends_on":  "after: [{process: NAME, when: started}] in the process that waits",
		"env":         "env: {NAME: VALUE} in each process",
		"environment": "env: {NAME: VALUE} in each process",
		"healthcheck": "check: {shell: COMMAND}",
		"programs":    aProcess,
		"services":    aProcess,
	},
	"a process": {
		"autorestart":       "restart: always, or on-failure",
		"cmd":               aCommand,
		"command":           aCommand,
		"depends_on":        "after: [{process: NAME, when: started}]; it may also wait until that is healthy, ready or has succeeded",
		"directory":         aDirectory,
		"entrypoint":        aCommand,
		"environment":       "env: {NAME: VALUE}",
		"exec":              aCommand,
		"healthcheck":       "check: {shell: COMMAND}",
		"mem_limit":         "resources: {ram: 512MB}",
		"ports":             "{{thermos.ports[http]}} where the command needs the number of a free port",
		"script":            aCommand,
		"startretries":      "max_failures: 3",
		"stop_grace_period": "stop_timeout: 10s",
		"stopwaitsecs":      "stop_timeout: 10s",
		"volumes":           "isolation: {volumes: [{source: DIRECTORY, target: DIRECTORY}]} in the task; without isolation it sees all files of the machine",
		"working_dir":       aDirectory,
	},
	"an isolation": {"publish": "publish: {http: 80} in the task, beside isolation"},
	"a check": {
		"retries":      "max_consecutive_failures: 2 for the third failure in a row to count",
		"start_period": "initial_interval: 15s",
		"test":         "shell: COMMAND, or argv: [PROGRAM, ARGUMENT]",
	},
}

const (
	aProcess   = "processes: [{name: NAME, cmdline: COMMAND}]"
	aCommand   = "cmdline: COMMAND for a line of bash, or argv: [PROGRAM, ARGUMENT]"
	aDirectory = "cwd: DIRECTORY, which may be relative to this file"
)

// isProcfile reports whether an unknown field is a line of a Procfile: a name and a
// command.
func isProcfile(of string, m member) bool {
	return of == "a task" && m.value.kind == scalar && strings.ContainsAny(m.value.text, " /")
}
