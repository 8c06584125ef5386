package deployments

// daemon is like process, but without a min_duration, which would make the task periodic.
func daemon(name, cmdline, fields string) release {
	return release("{name: " + name + ", restart: always, backoff: {max: 1s}, cmdline: '" + cmdline + "', " + fields + "},")
}

// sideJob fails after six seconds. Its retry is due just after the default timeout of these tests.
const sideJob release = "{name: report, restart: always, min_duration: 2m, cmdline: 'sleep 6; exit 1'},"

var (
	steadyServer = daemon("web", "exec app "+openPort+" work", httpCheck)

	// An outage drains this server until its next start.
	drainedServer = daemon("web", "rm -f $SHARED/outage; exec app work",
		"check: {role: readiness, interval: 500ms, timeout: 10s, initial_interval: 0s, shell: 'test ! -e $SHARED/outage'}")

	// In an outage, this worker crashes four seconds after each start.
	mailer = daemon("mail", "while sleep 4; do test ! -e $SHARED/outage || exit 1; done", "after: [{process: web, when: healthy}]")
)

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
	{name: "usage after a drained server", previous: drainedServer, awaited: "unhealthy", release: usage, want: undone},
	{name: "limit: poller after a drained server", previous: drainedServer, awaited: "unhealthy", release: poller, want: undone},
	{
		name:     "usage after a step with min_duration",
		previous: server,
		release:  "{name: migrate, min_duration: 5s, cmdline: 'true'}, {name: web, after: [migrate], restart: always, argv: [echo, usage]}",
		want:     outcome{message: "warning: every run of web has exited at once"},
	},
	{
		name:     "hotfix beside a crash loop",
		previous: steadyServer + mailer,
		awaited:  "crash loop",
		release:  steadyServer + mailer,
		options:  options{watch: "16s"},
		want:     outcome{works: "2", message: "warning: mail has failed"},
	},
	{
		name:     "hotfix beside a crash loop breaks the server",
		previous: steadyServer + mailer,
		awaited:  "crash loop",
		release:  daemon("web", "rm -f $SHARED/outage; exec app "+openPort+" sleep=4s crash", httpCheck) + mailer,
		options:  long,
		want:     undone,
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
		name:     "steady worker with a long min_duration crashes",
		previous: server + "{name: report, restart: always, min_duration: 30s, cmdline: exec app idle}",
		release:  server + "{name: report, restart: always, min_duration: 30s, backoff: {max: 30s}, cmdline: app sleep=5s crash}",
		options:  options{watch: "20s", timeout: "35s"},
		want:     undone,
	},
	{
		name:     "server keeps exiting with 0",
		previous: steadyServer,
		release:  daemon("web", "exec app "+openPort+" sleep=4s", httpCheck),
		options:  long,
		want:     outcome{status: 1, works: "1", message: "web exited with status 0 after"},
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
		want:     outcome{works: "2", message: "exited with status 0, and no watch has passed"},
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
		want:     outcome{status: 1, works: "1", message: "kept failing until the timeout"},
	},
}
