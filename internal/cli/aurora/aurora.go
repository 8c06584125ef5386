package aurora

import (
	"fmt"

	"github.com/dewarhq/dewar/task"
)

// everywhere are options that say how Aurora's client works.
var everywhere = options{
	"-v": {}, "--verbose": {}, "--verbose-logging": {}, "--reveal-errors": {}, "--open-browser": {},
	"--logging-level": {valued: true}, "--error-log-dir": {valued: true}, "--skip-hooks": {valued: true}, "--config": {valued: true},
	"--healthcheck-interval-seconds": {valued: true}, "--bind": {valued: true}, "--strict": {}, "--read-json": readJSON,
}

var (
	reading = everywhere.with(options{"--bind": value("--bind")})
	message = options{"-m": value("--reason"), "--message": value("--reason")}
	asJSON  = everywhere.with(options{"--write-json": flag("--json")})
	batches = everywhere.with(message).with(options{"--batch-size": value("--batch-size"), "--strict": flag("--strict")})
	killing = batches.with(options{"--no-batching": flag("--batch-size=0"), "--max-total-failures": {valued: true}})
	remote  = everywhere.with(options{
		"-l": value("--user"), "--ssh-user": value("--user"), "-t": {valued: true}, "--threads": {valued: true},
		"--ssh-options": value("--ssh-options"), "--scp-options": value("--ssh-options"),
		"--executor-sandbox": cannot(false, "the executor's directory is .. from the sandbox"),
		"--pid-file":         cannot(true, "ssh is the only child of this command"),
	})
	readJSON = option{means: func(string) (outcome, error) { return outcome{json: true}, nil }}
)

// waitUntil is Aurora's way to wait for new instances.
var waitUntil = option{valued: true, means: func(state string) (outcome, error) {
	switch state {
	case "PENDING":
		return outcome{}, nil
	case "RUNNING":
		return outcome{then: "former running"}, nil
	case "FINISHED":
		return outcome{then: "former finished"}, nil
	}
	return outcome{}, fmt.Errorf("%s is none of PENDING, RUNNING and FINISHED", task.Quote(state))
}}

var waitForUpdate = option{means: func(string) (outcome, error) { return outcome{then: "former wait"}, nil }}

var auroraVerbs = []verb{
	{name: "job create", takes: "KEY FILE", refused: 4, does: "job create FILE JOB", options: reading.with(options{"--wait-until": waitUntil})},
	{name: "job add", takes: "KEY/INSTANCES COUNT", does: "former add KEY COUNT", options: everywhere.with(options{"--wait-until": waitUntil})},
	{name: "job diff", takes: "KEY[/INSTANCES] FILE", does: "former diff FILE JOB", options: reading.with(options{"--from": cannot(true, "a file is compared with the job that it names")})},
	{name: "job inspect", takes: "KEY FILE", does: "former inspect FILE JOB", options: reading.with(options{"--raw": {}, "--local": {}, "--write-json": flag("--json")})},
	{name: "job kill", takes: "KEY/INSTANCES", does: "former kill KEY", options: killing},
	{name: "job killall", takes: "KEY", does: "former kill KEY", options: killing},
	{name: "job restart", takes: "KEY[/INSTANCES] FILE?", does: "former restart KEY", options: batches.with(options{
		"--watch-secs": value("--watch-secs"), "--max-total-failures": value("--max-total-failures"),
		"--max-per-instance-failures": value("--max-per-instance-failures"), "--restart-threshold": {valued: true}, "--force": {},
	})},
	{name: "job list", takes: "PATTERN", does: "former jobs KEY", options: everywhere},
	{name: "job status", takes: "PATTERN", refused: 6, does: "former status KEY", options: asJSON},
	{name: "job open", takes: "PATTERN", does: "job open KEY", options: everywhere},

	{name: "update start", takes: "KEY[/INSTANCES] FILE", does: "job update FILE JOB", options: reading.with(message).with(options{"--wait": waitForUpdate})},
	{name: "update pause", takes: "KEY", does: "former pause KEY", options: everywhere.with(message)},
	{name: "update resume", takes: "KEY", does: "former resume KEY", options: everywhere.with(message)},
	{name: "update abort", takes: "KEY", does: "former abort KEY", options: everywhere.with(message)},
	{name: "update rollback", takes: "KEY", does: "former rollback KEY", options: everywhere.with(message).with(options{
		"--wait": {means: func(string) (outcome, error) { return outcome{then: "former wait --for=ROLLED_BACK"}, nil }},
	})},
	{name: "update list", takes: "PATTERN", does: "former updates KEY", options: asJSON.with(options{"--status": value("--status"), "--user": value("--user")})},
	{name: "update info", takes: "KEY ID?", does: "former update KEY ID", options: asJSON},
	{name: "update status", takes: "KEY", does: "former update KEY", options: asJSON},
	{name: "update wait", takes: "KEY ID?", does: "former wait KEY ID", options: everywhere},

	{name: "cron schedule", takes: "KEY FILE", does: "former schedule KEY FILE JOB", options: reading},
	{name: "cron deschedule", takes: "KEY", does: "former deschedule KEY", options: everywhere},
	{name: "cron start", takes: "KEY", does: "cron start KEY", options: everywhere},
	{name: "cron show", takes: "KEY", does: "cron next KEY", options: everywhere},

	{name: "config list", takes: "FILE", does: "former config FILE", options: reading},

	{name: "task ssh", takes: "KEY[/INSTANCES]", does: "task ssh KEY", options: remote.with(options{
		"-L": value("--tunnel"), "--tunnels": value("--tunnel"), "-c": value("--command"), "--command": value("--command"),
	})},
	{name: "task run", takes: "KEY[/INSTANCES] COMMAND+", does: "task run KEY COMMAND", options: remote},
	{name: "task scp", takes: "PATH+", does: "task scp PATH", options: remote},

	{name: "quota get", takes: "CLUSTER/ROLE", does: "quota get KEY", options: asJSON},
	{name: "sla get-task-up-count", takes: "KEY", does: "former up-count KEY", options: everywhere.with(options{"--durations": value("--durations"), "--duration": value("--durations")})},
	{name: "sla get-job-uptime", takes: "KEY", does: "former uptime KEY", options: everywhere.with(options{"--percentiles": value("--percentiles")})},
}
