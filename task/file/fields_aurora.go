package file

import "github.com/dewarhq/dewar/task"

// healthConfig is a check with Aurora's field names: HealthCheckConfig.
type healthConfig struct {
	checker healthChecker
	check   task.Check
}

type healthChecker struct {
	http  *task.HTTPCheck
	shell *shellChecker
}

type shellChecker struct{ command string }

var healthConfigs = structure[healthConfig]{
	name:     "a health check config",
	label:    "health_check_config",
	doc:      "The task-level check in Aurora's syntax. {}: GET /health on the health port must return ok.",
	defaults: func() healthConfig { return healthConfig{check: task.DefaultCheck()} },
	rows: []row[healthConfig]{
		field("health_checker", healthCheckers.kind(), func(c *healthConfig) *healthChecker { return &c.checker }, "Type of probe. Default: http."),
		field("initial_interval_secs", duration, func(c *healthConfig) *task.Duration { return &c.check.InitialInterval }, "Grace period: failures of the first ⌈initial_interval_secs ÷ interval_secs⌉ probes are ignored."),
		field("interval_secs", positive(duration), func(c *healthConfig) *task.Duration { return &c.check.Interval }, "Time between the starts of consecutive probes."),
		field("timeout_secs", positive(duration), func(c *healthConfig) *task.Duration { return &c.check.Timeout }, "Timeout of one probe."),
		field("max_consecutive_failures", integer(0), func(c *healthConfig) *int { return &c.check.MaxConsecutiveFailures }, "Number of consecutive failures to tolerate. One more makes the check unhealthy."),
		field("min_consecutive_successes", integer(1), func(c *healthConfig) *int { return &c.check.MinConsecutiveSuccesses }, "Number of consecutive successes required to become healthy."),
	},
}

var healthCheckers = structure[healthChecker]{
	name:     "a health checker",
	label:    "health_checker",
	doc:      "Set http or shell. If both are set, shell is used.",
	defaults: zero[healthChecker],
	rows: []row[healthChecker]{
		field("http", optional(withPath(auroraHTTP.kind())), func(c *healthChecker) **task.HTTPCheck { return &c.http }, "Send a GET request to the health port."),
		field("shell", optional(shellCheckers.kind()), func(c *healthChecker) **shellChecker { return &c.shell }, "Run a command."),
	},
}

var auroraHTTP = structure[task.HTTPCheck]{
	name:     "an http health checker",
	label:    "health_checker.http",
	doc:      "A GET request to the health port.",
	defaults: task.DefaultHTTP,
	rows: []row[task.HTTPCheck]{
		field("endpoint", text, func(h *task.HTTPCheck) *string { return &h.Endpoint }, "Alias of path."),
		pathRow,
		field("expected_response", text, func(h *task.HTTPCheck) *string { return &h.Expect }, `Expected response body, ignoring case and surrounding white space. "": any body. Default: any body with path or in a hook; otherwise ok.`),
		field("expected_response_code", integer(0), func(h *task.HTTPCheck) *int { return &h.Code }, "Expected status code. 0: any status below 400."),
	},
}

var shellCheckers = structure[shellChecker]{
	name:     "a shell health checker",
	label:    "health_checker.shell",
	doc:      "A command. Exit status 0 means healthy.",
	defaults: zero[shellChecker],
	rows: []row[shellChecker]{
		field("shell_command", text, func(c *shellChecker) *string { return &c.command }, "Command to run with /bin/bash -c.").require(),
	},
}

// healthCheckConfig converts Aurora's fields to a check. A file that Aurora itself wrote has
// both shell and a default http; Aurora then uses shell.
var healthCheckConfig = converted(healthConfigs.kind(), func(c healthConfig) task.Check {
	http := task.DefaultHTTP()
	switch {
	case c.checker.shell != nil:
		c.check.Shell = c.checker.shell.command
	case c.checker.http != nil:
		c.check.HTTP = c.checker.http
	default:
		c.check.HTTP = &http
	}
	return c.check
})

var lifecycles = structure[task.Lifecycle]{
	name:     "a lifecycle",
	label:    "lifecycle",
	doc:      "HTTP requests sent to a task before its processes are signaled.",
	defaults: zero[task.Lifecycle],
	rows: []row[task.Lifecycle]{
		field("http", optional(httpLifecycles.kind()), func(l *task.Lifecycle) **task.HTTPLifecycle { return &l.HTTP }, "Two POST requests, each followed by a wait that ends early once all processes have exited."),
	},
}

var httpLifecycles = structure[task.HTTPLifecycle]{
	name:     "an http lifecycle",
	label:    "lifecycle.http",
	doc:      "A POST request to each endpoint, followed by a wait. The wait is skipped if the endpoint returns 404, 405 or 501.",
	defaults: task.DefaultHTTPLifecycle,
	rows: []row[task.HTTPLifecycle]{
		field("port", port, func(h *task.HTTPLifecycle) *task.Port { return &h.Port }, "Port number, or the name of one of the task's ports."),
		field("graceful_shutdown_endpoint", text, func(h *task.HTTPLifecycle) *string { return &h.GracefulEndpoint }, "Path of the first request."),
		gracefulWait, gracefulWait.alias("graceful_shutdown_wait_secs"),
		field("shutdown_endpoint", text, func(h *task.HTTPLifecycle) *string { return &h.ShutdownEndpoint }, "Path of the second request."),
		shutdownWait, shutdownWait.alias("shutdown_wait_secs"),
	},
}

var (
	gracefulWait = field("graceful_shutdown_wait", duration, func(h *task.HTTPLifecycle) *task.Duration { return &h.GracefulShutdownWait }, "Maximum wait after the first request.")
	shutdownWait = field("shutdown_wait", duration, func(h *task.HTTPLifecycle) *task.Duration { return &h.ShutdownWait }, "Maximum wait after the second request.")
)

var preStops = structure[task.PreStop]{
	name:     "a pre stop",
	label:    "pre_stop",
	doc:      "A hook that runs before a process receives its stop signal. Set exactly one of cmdline, argv and http.",
	defaults: task.DefaultPreStop,
	rows: []row[task.PreStop]{
		field("cmdline", text, func(p *task.PreStop) *string { return &p.Cmdline }, "Command to run with /bin/bash -c in the process's environment."),
		field("argv", listOf(text), func(p *task.PreStop) *[]string { return &p.Argv }, "Like cmdline, but executed without a shell."),
		field("http", optional(preStopRequests.kind()), func(p *task.PreStop) **task.HTTPCheck { return &p.HTTP }, "HTTP request to send."),
		field("timeout", positive(duration), func(p *task.PreStop) *task.Duration { return &p.Timeout }, "Time after which the signal is sent even if the hook has not finished."),
	},
}

var preStopRequests = structure[task.HTTPCheck]{
	name:     "a call",
	label:    "pre_stop.http",
	doc:      "One HTTP request on a new connection.",
	defaults: task.DefaultCall,
	rows:     httpRows,
}
