package deployments

// A release is the list of a task's processes, in YAML. They run "app", whose actions are in
// app_test.go. $SHARED is a directory that outlives tasks, like a database.
type release string

// process returns a release with one process, which is restarted after half a second.
func process(name, cmdline, fields string) release {
	return release("{name: " + name + ", restart: always, min_duration: 500ms, cmdline: '" + cmdline + "', " + fields + "},")
}

func web(actions, fields string) release { return process("web", "exec app "+actions, fields) }

// withWorker returns a server that passes its check, and a worker that has none.
func withWorker(cmdline string) release {
	return web(openPort+" idle", httpCheck) + process("worker", cmdline, "")
}

// smokeTest returns a process that starts once the server is healthy.
func smokeTest(actions, fields string) release {
	return release("{name: smoke, after: [{process: web, when: healthy}], cmdline: app " + actions + ", " + fields + "},")
}

const (
	openPort  = "listen={{ports.http}}"
	patient   = "interval: 500ms, timeout: 10s, initial_interval: 2m"
	httpCheck = "check: {" + patient + ", http: {port: http, path: /}}"
	tcpCheck  = "check: {" + patient + ", tcp: {port: http}}"
	watchdog  = "check: {interval: 500ms, notify: {max_age: 5m}}"

	poller release = "{name: poll, restart: always, min_duration: 1s, cmdline: 'echo $VERSION >>$SHARED/work'},"
	usage  release = "{name: web, restart: always, argv: [echo, usage]},"

	// migration rejects a schema that a later version has written.
	migration release = "{name: migrate, cmdline: 'test $(cat $SHARED/schema || echo 0) -le $VERSION && echo $VERSION >$SHARED/schema'},"
)

var (
	server         = web(openPort+" work", httpCheck)
	failingServer  = web("crash "+openPort, httpCheck)
	migratedServer = migration + web(openPort+" work", "after: [migrate], "+httpCheck)

	// The step succeeds at every fourth attempt, and the server uses up its result.
	filledServer = "{name: fill, max_failures: 5, min_duration: 100ms, cmdline: 'test $((DEWAR_RUN % 4)) = 3 && touch filled'}," +
		process("web", "rm filled && exec app work", "after: [fill]")
)

// healthy releases are deployed as version 1, and then as version 2. Both must succeed and work.
var healthy = []healthyRow{
	{name: "server with a check", release: server},
	{name: "server without a check", release: web(openPort+" work", "")},
	{name: "server and unchecked worker", release: withWorker("exec app work")},
	{
		name:    "worker that crashes once",
		release: withWorker("test $DEWAR_RUN = 0 && exec app sleep=3s crash; exec app work"),
		options: options{watch: "6s", update: "max_per_instance_failures: 1"},
	},
	{name: "worker that exits with 0 regularly", release: withWorker("exec app work-once sleep=2s"), options: options{watch: "9s"}},
	{name: "slow install and plain worker", release: "{name: install, cmdline: app sleep=6s}, {name: worker, after: [install], cmdline: exec app work}"},
	{name: "worker without a restart policy", release: "{name: worker, cmdline: exec app work}"},
	{name: "slow smoke test", release: server + smokeTest("sleep=6s", "max_runtime: 5m")},
	{
		name:     "blip of readiness",
		release:  process("web", "touch up; (sleep 3; rm up; sleep 2; touch up) & exec app work", "check: {role: readiness, interval: 500ms, initial_interval: 1s, file: {path: up, max_age: 1h}}"),
		options:  options{watch: "5s"},
		hostOnly: true,
	},
	{name: "slow starter", release: web("sleep=12s "+openPort+" work", httpCheck)},
	{
		name:     "server that is ready less than a watch before the timeout",
		release:  web("sleep=5s "+openPort+" work", httpCheck),
		options:  options{watch: "1h", timeout: "20s"},
		hostOnly: true, // in a cluster, the timeout does not limit the watch
	},
	{name: "poller with min_duration", release: poller},
	{name: "ephemeral poller", release: server + "{name: poll, restart: always, ephemeral: true, cmdline: 'true'}"},
	{name: "sidecar that keeps failing", release: server + process("sidecar", "exit 1", "ephemeral: true")},
	{
		name:     "hourly side job that fails",
		release:  server + "{name: report, restart: always, min_duration: 1h, cmdline: 'PORT={{ports.http}} app sleep=10s crash'}",
		options:  options{watch: "12s"},
		hostOnly: true, // a cluster requires the task to be ready
	},
	{name: "batch task", release: "{name: report, cmdline: app sleep=2s work-once}", options: options{batch: true}},
	{
		name:    "batch task with a check",
		release: "{name: report, restart: on-failure, cmdline: app work-once, check: {file: {path: progress, max_age: 1h}, " + patient + "}}",
		options: options{batch: true},
	},
	{name: "step that needs its retries", release: filledServer},
	{name: "step that rejects a newer schema", release: migratedServer},
}

// The outcomes of deploying version 2.
var (
	deployed  = outcome{status: 0, works: "2"}
	undone    = outcome{status: 1, works: "1"}
	failed    = outcome{status: 1}
	unnoticed = outcome{status: 0}

	failedByExits = outcome{status: 1, message: "must set min_duration"}
)

// long makes a watch outlast the failures that a row is about, also on a busy host.
var long = options{watch: "25s"}

// shortRuns is for rows whose runs must end within a second.
var shortRuns = options{watch: long.watch, runsLast: true}

// broken releases are deployed as version 2: once as the first release, and once as the replacement
// of a version 1 that works. That is server, unless the row has another.
var broken = []brokenRow{
	{
		name:    "server fails before it opens its port",
		release: failingServer,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "worker crashes after 3s",
		release: withWorker("exec app sleep=3s crash"),
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "worker crashes after 8s",
		release: withWorker("exec app sleep=8s crash"),
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "server opens its port and fails to load",
		release: web(openPort+" sleep=4s crash", tcpCheck),
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "server goes into the background",
		release: process("web", "app sleep=1m "+openPort+" work &", httpCheck),
		options: options{timeout: "15s"},
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "server prints its usage",
		release: "{name: web, restart: on-failure, argv: [echo, usage, '{{ports.http}}'], " + httpCheck + "}",
		options: options{timeout: "15s"},
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "unchecked server prints its usage",
		release: usage,
		options: shortRuns,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "worker prints its usage beside a server",
		release: server + "{name: worker, restart: always, argv: [echo, usage]}",
		options: shortRuns,
		host:    outcomes{first: failedByExits, replacement: undone},
		cluster: outcomes{first: outcome{status: 1, works: "2", message: "must set min_duration"}, replacement: undone},
	},
	{
		name:    "worker prints its usage after slow first runs",
		release: server + "{name: worker, restart: always, cmdline: 'test $DEWAR_RUN -lt 3 && sleep 1.5; echo usage'}",
		options: shortRuns,
		host:    outcomes{first: failedByExits, replacement: undone},
		cluster: outcomes{first: outcome{status: 1, works: "2", message: "must set min_duration"}, replacement: undone},
	},
	{
		name:     "readiness passes once",
		release:  process("web", "touch up; sleep 3; rm up; exec app idle", "check: {role: readiness, interval: 500ms, file: {path: up, max_age: 1h}}"),
		options:  options{watch: "7s", timeout: "20s"},
		host:     outcomes{first: outcome{status: 1, message: "--watch 0"}, replacement: undone},
		hostOnly: true,
	},
	{
		name:    "install fails after the watch",
		release: "{name: install, cmdline: app sleep=8s crash}, {name: worker, after: [install], cmdline: exec app work}",
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "smoke test fails after the watch",
		release: web(openPort+" idle", httpCheck) + smokeTest("sleep=8s crash", "max_runtime: 5m"),
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "server hangs",
		release: web("idle "+openPort, httpCheck),
		options: options{timeout: "5s"},
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:     "server hangs in the grace period of its check",
		release:  process("web", "touch up; sleep 3; rm up; exec app idle", "check: {interval: 500ms, initial_interval: 10s, file: {path: up, max_age: 1h}}"),
		options:  options{watch: "7s"},
		host:     outcomes{first: failed, replacement: undone},
		hostOnly: true,
	},
	{
		name:    "server crashes before its first watchdog message",
		release: web("sleep=4s crash", watchdog),
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		// On a busy host, filling the task's 64MB with a tenth of a CPU can outlast the watch.
		name:    "server runs out of memory while loading",
		release: web(openPort+" sleep=4s allocate work", "resources: {ram: 12MB}, "+tcpCheck),
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "server without a restart policy crashes",
		release: "{name: web, cmdline: exec app sleep=5s crash}",
		options: long,
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:    "migration fails",
		release: "{name: migrate, cmdline: app crash}," + web(openPort+" work", "after: [migrate], "+httpCheck),
		host:    outcomes{first: failed, replacement: undone},
		cluster: outcomes{first: failed, replacement: undone},
	},
	{
		name:     "migration succeeds and server fails",
		previous: migratedServer,
		release:  migration + web("crash "+openPort, "after: [migrate], "+httpCheck),
		host:     outcomes{first: failed, replacement: undone},
		cluster:  outcomes{first: failed, replacement: failed}, // a limit: a rollback starts a new task, whose steps must succeed
	},
	{
		name:     "server fails and the old step needs its retries",
		previous: filledServer,
		release:  failingServer,
		host:     outcomes{first: failed, replacement: undone},
		cluster:  outcomes{first: failed, replacement: undone},
	},
	{
		name:     "server fails and the old step's retry outlasts the timeout",
		previous: "{name: migrate, max_failures: 2, cmdline: 'test $DEWAR_RUN = 0 || app sleep=23s crash'}," + web("work", "after: [migrate]"),
		release:  failingServer,
		options:  options{timeout: "30s"},
		host:     outcomes{first: failed, replacement: undone},
		hostOnly: true,
	},
	{
		name:    "limit: unchecked worker hangs",
		release: withWorker("exec app idle"),
		host:    outcomes{first: unnoticed, replacement: unnoticed},
		cluster: outcomes{first: unnoticed, replacement: unnoticed},
	},
	{
		name:    "limit: worker crashes after the watch",
		release: withWorker("exec app sleep=1m crash"),
		host:    outcomes{first: unnoticed, replacement: unnoticed},
		cluster: outcomes{first: unnoticed, replacement: unnoticed},
	},
	{
		name:     "limit: poller prints its usage",
		previous: poller,
		release:  process("poll", "echo usage", ""),
		host:     outcomes{first: unnoticed, replacement: unnoticed},
		cluster:  outcomes{first: unnoticed, replacement: unnoticed},
	},
}
