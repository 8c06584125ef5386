package deployments

// daemon is like process, but without a min_duration, which would let it exit.
func daemon(name, cmdline, fields string) release {
	return release("{name: " + name + ", restart: always, backoff: {max: 1s}, cmdline: '" + cmdline + "', " + fields + "},")
}

// sideJob fails after six seconds. Its retry is due just after the default timeout of these tests.
const sideJob release = "{name: report, restart: always, min_duration: 2m, cmdline: 'sleep 6; exit 1'},"

var steadyServer = daemon("web", "exec app "+openPort+" work", httpCheck)

// crashesOnce returns a worker whose first run fails after some seconds.
func crashesOnce(seconds string) release {
	return daemon("worker"+seconds, "test $DEWAR_RUN = 0 && exec app sleep="+seconds+"s crash; exec app idle", "")
}

// passesOnce returns a server that does no work, and whose check passes only its first probe.
func passesOnce(fields string) release {
	return "{name: web, cmdline: 'exec app listen-once={{ports.http}} idle', check: {timeout: 10s, http: {port: http, path: /}, " + release(fields) + "}}"
}

// changes replace version 1 with a different version 2, on a host.
var changes = []changeRow{
	{
		name:     "usage after a step with min_duration",
		previous: server,
		release:  "{name: migrate, min_duration: 5s, cmdline: 'true'}, {name: web, after: [migrate], restart: always, argv: [echo, usage]}",
		options:  shortRuns,
		want:     undone,
	},
	{
		name:     "process that has succeeded before fails after the watch",
		previous: migratedServer,
		release:  server + "{name: migrate, after: [{process: web, when: healthy}], cmdline: app sleep=8s crash}",
		want:     undone,
	},
	{
		name:     "step outlasts the timeout",
		previous: server,
		release:  server + smokeTest("idle", "max_runtime: 1h"),
		options:  options{timeout: "20s"},
		want:     outcome{status: 1, works: "1", message: "raise --timeout"},
	},
	{
		name:     "process that has succeeded before outlasts the timeout",
		previous: migratedServer,
		release:  server + "{name: migrate, cmdline: app idle}",
		options:  options{timeout: "20s"},
		want:     outcome{status: 1, works: "1", message: "give it a restart policy"},
	},
	{
		name:     "worker that has succeeded before gets a restart policy",
		previous: "{name: worker, argv: [echo, usage]}, {name: web, after: [worker], cmdline: exec app work}",
		release:  server + "{name: worker, restart: on-failure, cmdline: exec app idle}",
		want:     deployed,
	},
	{
		name:     "process that was still running before fails as a step after the watch",
		previous: server + "{name: smoke, cmdline: app idle}",
		release:  server + smokeTest("sleep=8s crash", "max_runtime: 5m"),
		want:     undone,
	},
	{
		name:     "check stops a server that has never passed a probe",
		previous: server,
		release:  daemon("web", "test $DEWAR_RUN = 0 && exec app idle; exec app "+openPort+" work", "check: {interval: 500ms, initial_interval: 1s, tcp: {port: http}}"),
		want:     outcome{status: 1, works: "1", message: "web gets no second try"},
	},
	{
		name:     "warm-up needs its retries",
		previous: server,
		release:  server + "{name: warm, max_failures: 10, cmdline: 'test $DEWAR_RUN = 3 || ! sleep 7'}",
		options:  options{watch: "8s"},
		want:     deployed,
	},
	{
		name:     "side job fails beside a worker that exits regularly",
		previous: server,
		release:  "{name: worker, restart: always, min_duration: 11s, cmdline: 'timeout 10 app work; true'}," + sideJob,
		options:  options{watch: "23s"},
		want:     outcome{works: "2", message: "warning: report has failed"},
	},
	{
		name:     "workers crash together after a side job has failed",
		previous: server,
		release:  server + sideJob + crashesOnce("9") + crashesOnce("10") + crashesOnce("11"),
		options:  options{watch: "11s", timeout: "5m"},
		want:     outcome{works: "2", message: "warning: report has failed"},
	},
	{
		name:     "server keeps exiting with 0",
		previous: steadyServer,
		release:  daemon("web", "exec app "+openPort+" sleep=4s", httpCheck),
		options:  long,
		want:     outcome{status: 1, works: "1", message: "web exited with status 0 after"},
	},
	{
		name:     "worker with a check keeps exiting with 0",
		previous: steadyServer,
		release:  steadyServer + daemon("worker", "touch up; sleep 4", "check: {"+patient+", file: {path: up, max_age: 1h}}"),
		options:  long,
		want:     outcome{status: 1, works: "1", message: "failed its watch: worker exited with status 0 after"},
	},
	{
		name:     "server exits with 0 once",
		previous: steadyServer,
		release:  daemon("web", "test $DEWAR_RUN = 0 && exec app "+openPort+" sleep=3s; exec app "+openPort+" work", httpCheck),
		options:  options{watch: "5s"},
		want:     deployed,
	},
	{
		name:     "server exits with 0 once and is not ready again",
		previous: steadyServer,
		release:  daemon("web", "test $DEWAR_RUN = 0 && exec app "+openPort+" sleep=10s; exec app work", httpCheck),
		options:  options{watch: "30s", timeout: "30s"},
		want:     outcome{status: 1, works: "1", message: "must set min_duration"},
	},
	{
		name:     "server with min_duration exits with 0 regularly",
		previous: steadyServer,
		release:  web(openPort+" work-once sleep=3s", httpCheck),
		options:  options{watch: "5s"},
		want:     deployed,
	},
	{
		name:     "server finishes",
		previous: steadyServer,
		release:  "{name: web, cmdline: 'exec app " + openPort + " sleep=10s', " + httpCheck + "}",
		options:  long,
		want:     outcome{message: "warning: web has finished"},
	},
	{
		name:     "probe fails just after the watch",
		previous: server,
		release:  passesOnce("interval: 3s, initial_interval: 20s"),
		options:  options{watch: "3s"},
		want:     undone,
	},
	{
		name:     "check fails until the timeout",
		previous: server,
		release:  passesOnce("interval: 1s, initial_interval: 5m"),
		options:  options{timeout: "25s"},
		want:     outcome{status: 1, works: "1", message: "failed its watch: check web/liveness kept failing"},
	},
}
