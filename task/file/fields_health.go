package file

import "github.com/dewarhq/dewar/task"

var checks = structure[task.Check]{
	name:     "a check",
	doc:      "A periodic health check. Set exactly one of http, tcp, shell, argv, grpc, file and notify.",
	defaults: task.DefaultCheck,
	rows: []row[task.Check]{
		field("name", text, func(c *task.Check) *string { return &c.Name }, "Name of the check, unique in the process. Default: the role; health for the task-level check."),
		field("role", choice(task.Roles), func(c *task.Check) *task.Role { return &c.Role },
			"liveness: whether the process is healthy. readiness: whether it can serve traffic; never kills it. startup: whether it has started; its other checks begin once this one passes."),
		field("action", choice(task.Actions), func(c *task.Check) *task.Action { return &c.Action },
			"Action when the check is unhealthy. restart counts as a failure of the process; none only reports the result. Default: fail_task; restart with a restart policy; always none for readiness."),
		field("http", optional(withPath(httpChecks.kind())), func(c *task.Check) **task.HTTPCheck { return &c.HTTP }, "Send an HTTP request."),
		field("tcp", optional(tcpChecks.kind()), func(c *task.Check) **task.TCPCheck { return &c.TCP }, "Open a TCP connection."),
		field("shell", text, func(c *task.Check) *string { return &c.Shell }, "Run a command with /bin/bash -c in the process's environment. Exit status 0 means healthy."),
		field("argv", listOf(text), func(c *task.Check) *[]string { return &c.Argv }, "Like shell, but executed without a shell."),
		field("env", mapOf(text), func(c *task.Check) *map[string]string { return &c.Env }, "Environment variables for the command, which override the process's variables."),
		field("grpc", optional(grpcChecks.kind()), func(c *task.Check) **task.GRPCCheck { return &c.GRPC }, "Use the gRPC health protocol."),
		field("file", optional(fileChecks.kind()), func(c *task.Check) **task.FileCheck { return &c.File }, "Check the age of a file."),
		field("notify", optional(notifyChecks.kind()), func(c *task.Check) **task.NotifyCheck { return &c.Notify }, "Expect watchdog messages."),
		field("interval", positive(duration), func(c *task.Check) *task.Duration { return &c.Interval }, "Time between the starts of consecutive probes."),
		field("timeout", positive(duration), func(c *task.Check) *task.Duration { return &c.Timeout }, "Timeout of one probe, including reading the response."),
		field("initial_interval", duration, func(c *task.Check) *task.Duration { return &c.InitialInterval }, "Grace period: failures of the first ⌈initial_interval ÷ interval⌉ probes are ignored. Default: 15s; 0s for readiness."),
		field("max_consecutive_failures", integer(0), func(c *task.Check) *int { return &c.MaxConsecutiveFailures }, "Number of consecutive failures to tolerate. One more makes the check unhealthy. Default: 0; 2 with a restart policy and the action restart."),
		field("min_consecutive_successes", integer(1), func(c *task.Check) *int { return &c.MinConsecutiveSuccesses }, "Number of consecutive successes required to become healthy."),
		field("max_inconclusive", integer(1), func(c *task.Check) *int { return &c.MaxInconclusive }, "Number of inconclusive probes at which they start to count as failures."),
		field("inconclusive_for", duration, func(c *task.Check) *task.Duration { return &c.InconclusiveFor }, "Minimum time that inconclusive probes must span before they count as failures."),
		field("capture", text, func(c *task.Check) *string { return &c.Capture }, "Command to run before this check kills a process. Its output is kept as evidence."),
	},
}

var httpChecks = structure[task.HTTPCheck]{
	name:     "an http check",
	doc:      "One HTTP request on a new connection. A check follows up to ten redirects that stay on the same server; a hook follows none.",
	defaults: task.DefaultHTTP,
	rows:     httpRows,
}

var pathRow = alternativeTo("endpoint", field("path", text, func(h *task.HTTPCheck) *string { return &h.Endpoint }, "Request path, with an optional query. Default: /health; required in a hook."))

var httpRows = []row[task.HTTPCheck]{
	field("host", text, func(h *task.HTTPCheck) *string { return &h.Host }, "Host to connect to. For localhost, either 127.0.0.1 or ::1 may respond. Default: localhost."),
	field("port", port, func(h *task.HTTPCheck) *task.Port { return &h.Port }, "Port number, or the name of one of the task's ports. Default: health."),
	field("socket", text, func(h *task.HTTPCheck) *string { return &h.Socket }, "Path of a Unix socket, relative to the sandbox, to use instead of host and port."),
	field("endpoint", text, func(h *task.HTTPCheck) *string { return &h.Endpoint }, "Alias of path."),
	pathRow,
	field("method", text, func(h *task.HTTPCheck) *string { return &h.Method }, "Request method."),
	field("headers", mapOf(text), func(h *task.HTTPCheck) *map[string]string { return &h.Headers }, "Request headers. Host is normally the host and port of the check, such as localhost:8080; set it if the server accepts only its own domain."),
	field("expected_response", text, func(h *task.HTTPCheck) *string { return &h.Expect }, `Expected response body, ignoring case and surrounding white space. "": any body. Default: any body with path or in a hook; otherwise ok.`),
	field("expected_response_code", integer(0), func(h *task.HTTPCheck) *int { return &h.Code }, "Expected status code. 0: any status below 400. With a 3xx status, no redirect is followed."),
	field("tls", optional(tlsConfigs.kind()), func(h *task.HTTPCheck) **task.TLS { return &h.TLS }, "Use TLS. {} selects the defaults."),
}

var tlsConfigs = structure[task.TLS]{
	name:     "tls",
	doc:      "How the server's certificate is verified.",
	defaults: zero[task.TLS],
	rows: []row[task.TLS]{
		field("ca", text, func(t *task.TLS) *string { return &t.CA }, "Absolute host path of a PEM file with CA certificates. Default: the system CAs."),
		field("server_name", text, func(t *task.TLS) *string { return &t.ServerName }, "Server name to send (SNI) and to require in the certificate. Default: the host."),
		field("skip_verify", boolean, func(t *task.TLS) *bool { return &t.SkipVerify }, "Do not verify the certificate."),
	},
}

var tcpChecks = structure[task.TCPCheck]{
	name:     "a tcp check",
	doc:      "A TCP connection. Without expect, the check also passes for a hung server as long as the kernel accepts connections.",
	defaults: zero[task.TCPCheck],
	rows: []row[task.TCPCheck]{
		field("host", text, func(c *task.TCPCheck) *string { return &c.Host }, "Host to connect to. For localhost, either 127.0.0.1 or ::1 may respond. Default: localhost."),
		field("port", port, func(c *task.TCPCheck) *task.Port { return &c.Port }, "Port number, or the name of one of the task's ports. Default: health."),
		field("socket", text, func(c *task.TCPCheck) *string { return &c.Socket }, "Path of a Unix socket, relative to the sandbox, to use instead of host and port."),
		field("send", text, func(c *task.TCPCheck) *string { return &c.Send }, "Data to send."),
		field("expect", text, func(c *task.TCPCheck) *string { return &c.Expect }, "Required prefix of the response."),
	},
}

var grpcChecks = structure[task.GRPCCheck]{
	name:     "a grpc check",
	doc:      "A call of grpc.health.v1.Health/Check.",
	defaults: zero[task.GRPCCheck],
	rows: []row[task.GRPCCheck]{
		field("host", text, func(c *task.GRPCCheck) *string { return &c.Host }, "Host to connect to. For localhost, either 127.0.0.1 or ::1 may respond. Default: localhost."),
		field("port", port, func(c *task.GRPCCheck) *task.Port { return &c.Port }, "Port number, or the name of one of the task's ports. Default: health."),
		field("service", text, func(c *task.GRPCCheck) *string { return &c.Service }, "Name of the service to check. Default: the whole server."),
		field("tls", optional(tlsConfigs.kind()), func(c *task.GRPCCheck) **task.TLS { return &c.TLS }, "Use TLS. {} selects the defaults."),
	},
}

var fileChecks = structure[task.FileCheck]{
	name:     "a file check",
	doc:      "The time since a file was last modified.",
	defaults: zero[task.FileCheck],
	rows: []row[task.FileCheck]{
		field("path", text, func(c *task.FileCheck) *string { return &c.Path }, "Path of the file as seen by the process, relative to the sandbox.").require(),
		field("max_age", positive(duration), func(c *task.FileCheck) *task.Duration { return &c.MaxAge }, "Maximum age. The probe fails if the file is older or missing.").require(),
	},
}

var notifyChecks = structure[task.NotifyCheck]{
	name:     "a notify check",
	doc:      "The process must send WATCHDOG=1 to $NOTIFY_SOCKET, as with WatchdogSec in systemd.",
	defaults: zero[task.NotifyCheck],
	rows: []row[task.NotifyCheck]{
		field("max_age", positive(duration), func(c *task.NotifyCheck) *task.Duration { return &c.MaxAge }, "Maximum age of the last message. Default: the check's interval."),
	},
}
