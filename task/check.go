package task

import (
	"strconv"
	"strings"
)

// Check is a health check that periodically probes a process or the whole task. Exactly one of
// the probe kinds (HTTP through Notify) is set. The verdict is computed from the probe results
// as in Aurora.
type Check struct {
	Name   string `json:"name" secret:"no"` // unique among the checks of its process; default: the role, or "health" for the task-level check
	Role   Role   `json:"role"`             // default: liveness
	Action Action `json:"action"`           // default: depends on the role

	HTTP   *HTTPCheck        `json:"http,omitempty"`
	TCP    *TCPCheck         `json:"tcp,omitempty"`
	Shell  string            `json:"shell,omitempty" secret:"no"`  // run by /bin/bash -c; exit status 0 is ok
	Argv   []string          `json:"argv,omitempty" secret:"no"`   // executed without a shell
	Env    map[string]string `json:"env,omitempty" secret:"value"` // added to, and overrides, the environment of the checked process or task
	GRPC   *GRPCCheck        `json:"grpc,omitempty"`
	File   *FileCheck        `json:"file,omitempty"`
	Notify *NotifyCheck      `json:"notify,omitempty"`

	Interval                Duration `json:"interval"`         // from the start of one attempt to the start of the next
	Timeout                 Duration `json:"timeout"`          // of a whole attempt
	InitialInterval         Duration `json:"initial_interval"` // grace period: failures of the first ⌈initial_interval ÷ interval⌉ attempts are ignored; default: DefaultGrace
	MaxConsecutiveFailures  int      `json:"max_consecutive_failures"`
	MinConsecutiveSuccesses int      `json:"min_consecutive_successes"`

	// After MaxInconclusive consecutive inconclusive results that span at least
	// InconclusiveFor, further inconclusive results count as failures.
	MaxInconclusive int      `json:"max_inconclusive"`
	InconclusiveFor Duration `json:"inconclusive_for"`

	// Capture is a command, such as "jstack $DEWAR_PID", that is run before this check
	// kills. Its output is added to the evidence. Empty: none.
	Capture string `json:"capture,omitempty" secret:"no"`
}

// Role specifies what the verdict of a check is used for.
type Role string

const (
	Liveness  Role = "liveness"  // the default: Action is taken when unhealthy
	Readiness Role = "readiness" // may change back and forth, and never kills
	Startup   Role = "startup"   // the other checks of the process begin after it has passed; then it is not repeated
)

// Action specifies what happens when a check becomes unhealthy.
type Action string

const (
	FailTask Action = "fail_task" // as in Aurora; the default for liveness and startup
	Restart  Action = "restart"   // restarts the checked process and counts as one of its failures
	NoAction Action = "none"      // only reported, and visible to edges; the default for readiness, which allows no other
)

// HTTPCheck sends one request on a new connection. See FollowRedirects.
type HTTPCheck struct {
	Host     string            `json:"host,omitempty" secret:"no"`   // default "localhost": 127.0.0.1 and ::1, success on either
	Port     Port              `json:"port,omitempty"`               // a number, or the name of one of the task's ports; default "health"
	Socket   string            `json:"socket,omitempty" secret:"no"` // path of a unix socket, instead of host and port; relative to the sandbox
	Endpoint string            `json:"endpoint" secret:"path"`       // default "/health"
	Method   string            `json:"method" secret:"no"`           // default GET
	Headers  map[string]string `json:"headers,omitempty" secret:"value"`
	Expect   string            `json:"expected_response" secret:"no"` // the trimmed body, compared case-insensitively; default "ok"; empty: any
	Code     int               `json:"expected_response_code"`        // 0: any status below 400
	TLS      *TLS              `json:"tls,omitempty"`                 // https
}

// TLS specifies how the server's certificate is verified. Without a CA, the system's root
// certificates are used.
type TLS struct {
	CA         string `json:"ca,omitempty" secret:"no"`          // path of a PEM file on the host
	ServerName string `json:"server_name,omitempty" secret:"no"` // SNI, and the name in the certificate; default: the host
	SkipVerify bool   `json:"skip_verify,omitempty"`
}

// TCPCheck connects and, with Send and Expect, also exchanges data. Without Expect the
// check also passes for a hung server whose backlog is not full.
type TCPCheck struct {
	Host   string `json:"host,omitempty" secret:"no"` // as in HTTPCheck
	Port   Port   `json:"port,omitempty"`
	Socket string `json:"socket,omitempty" secret:"no"`
	Send   string `json:"send,omitempty" secret:"value"`
	Expect string `json:"expect,omitempty" secret:"no"` // required prefix of the response
}

// GRPCCheck calls grpc.health.v1.Health/Check.
type GRPCCheck struct {
	Host    string `json:"host,omitempty" secret:"no"`
	Port    Port   `json:"port,omitempty"`
	Service string `json:"service,omitempty" secret:"no"`
	TLS     *TLS   `json:"tls,omitempty"` // nil: plain text
}

// FileCheck checks when a file was last modified.
type FileCheck struct {
	Path   string   `json:"path" secret:"no"` // relative to the sandbox, as seen by the process
	MaxAge Duration `json:"max_age"`
}

// NotifyCheck expects the process to send WATCHDOG=1 to $NOTIFY_SOCKET at least once
// per interval. It checks the age of the latest message.
type NotifyCheck struct {
	MaxAge Duration `json:"max_age"` // default: the check's interval
}

// Port is a TCP port: a number, or the name of one of the task's ports.
type Port string

// Number returns the port's number and looks names up in ports. It returns 0 if the
// name is not there or the number is invalid.
func (p Port) Number(ports map[string]int) int {
	number := ports[string(p)]
	if p.isNumber() {
		number, _ = strconv.Atoi(string(p))
	}
	if number < 1 || number > 65535 {
		return 0
	}
	return number
}

// isNumber reports whether the port is given as a number.
func (p Port) isNumber() bool { return p != "" && strings.Trim(string(p), "0123456789") == "" }

// isName reports whether the port is a name that a launch can bind to a number.
func (p Port) isName() bool {
	return isVariable(PortVariable(string(p))) && !strings.ContainsRune("0123456789-.", rune(p[0]))
}

// OnLost specifies what happens to a running process when a "ready" or "healthy" edge that it
// depends on is no longer satisfied.
type OnLost string

const (
	LostIgnore  OnLost = "ignore"  // the default: the edge matters only for starts
	LostStop    OnLost = "stop"    // the process is stopped at once, and started again when its edges are satisfied
	LostRestart OnLost = "restart" // the process keeps running, and is restarted when the edge is satisfied again
)

// Lifecycle lists the requests that are sent to a task before its processes are signaled.
type Lifecycle struct {
	HTTP *HTTPLifecycle `json:"http,omitempty"`
}

// HTTPLifecycle sends a POST to each endpoint, as Aurora does, and then waits until all
// processes of the task have exited or the wait has elapsed. The wait is skipped if the
// endpoint responds with 404, 405 or 501.
type HTTPLifecycle struct {
	Port                 Port     `json:"port"`                                     // default "health"
	GracefulEndpoint     string   `json:"graceful_shutdown_endpoint" secret:"path"` // default "/quitquitquit"
	GracefulShutdownWait Duration `json:"graceful_shutdown_wait"`                   // default 5 s
	ShutdownEndpoint     string   `json:"shutdown_endpoint" secret:"path"`          // default "/abortabortabort"
	ShutdownWait         Duration `json:"shutdown_wait"`                            // default 5 s
}

// PreStop is a hook that runs before a process receives its stop signal. Timeout limits the
// hook and counts toward the total stop time. Exactly one of Cmdline, Argv and HTTP is set.
type PreStop struct {
	Cmdline string     `json:"cmdline,omitempty" secret:"no"` // runs in the environment of the process, as with dewar exec
	Argv    []string   `json:"argv,omitempty" secret:"no"`
	HTTP    *HTTPCheck `json:"http,omitempty"`
	Timeout Duration   `json:"timeout"` // default 5 s
}
