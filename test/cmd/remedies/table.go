package main

// pitfall is a way in which health checks go wrong.
type pitfall struct {
	name     string
	remedies []remedy
}

// Files and packages.
const (
	command    = "healthcheck/command"
	socket     = "healthcheck/socket"
	watch      = "healthcheck/watch"
	supervisor = "supervisor"
	machine    = "supervisor/machine"
)

// pitfalls are all that were known when the checks were designed.
var pitfalls = []pitfall{
	{"a command that runs outside its process' environment", []remedy{
		{supervisor + " TestCommandInIsolation", command + "/command.go", `if run == "" {`, `if true {`},
	}},
	{"a thread that is reused with another namespace or user", []remedy{
		{socket + " TestNetworkNamespaces", socket + "/enter.go", `done <- err`, `runtime.UnlockOSThread(); done <- err`},
		{socket + " TestProbeCredentials", socket + "/enter.go", `setThreadIDs(saved) == nil`, `saved.UID == 0`},
	}},
	{"zombies", []remedy{
		{command + " TestTimeout", command + "/process.go", `p.child.Reap()`, ``},
		{command + " TestTimeout", command + "/exec_slot.go", `s.retry(s.group.Kill)`, ``},
	}},
	{"a grandchild that holds the pipe", []remedy{
		{command + " TestGrandchildHoldsPipe", command + "/exec_slot.go", `!populated &&`, `(populated || true) &&`},
		{command + " TestFinishWithOpenPipe", command + "/output.go", `o.file.SetReadDeadline(time.Unix(0, 1))`, `time.Unix(0, 1)`},
	}},
	{"a check's own usage is charged to the task", []remedy{
		{supervisor + " TestCommandInIsolation", command + "/exec_slot.go", `spec.Group, spec.Joins = s.group.Entry()`, ``},
		{supervisor + " TestCheckMemoryIsLimitedSeparately", command + "/exec_slot.go", `sandbox.CommandLimits(budget, s.runner.dir)`, `sandbox.CommandLimits(task.Resources{}, s.runner.dir)`},
		{command + " TestCPUStarvation", command + "/prober.go", `r.Starved != ""`, `false`},
	}},
	{"all checks start at the same moment", []remedy{
		{watch + " TestAttemptsAreSpread", watch + "/pacer.go", `len(p.starts) >= limit`, `false`},
		{watch + " TestOffsetConverges", watch + "/pacer.go", `min(off,`, `0*min(off,`},
	}},
	{"a server that sends a byte now and then", []remedy{
		{socket + " TestSlowLoris", socket + "/lingering_close.go", `conn.SetDeadline(deadline)`, `conn.SetDeadline(deadline.Add(10 * time.Second))`},
	}},
	{"a body without end", []remedy{
		{socket + " TestEndlessBody", socket + "/http.go", `maxResponse = 1 << 20`, `maxResponse = 1 << 40`},
	}},
	{"redirects", []remedy{
		{socket + " TestFollowRedirects", socket + "/redirect.go", `!p.process.FollowRedirects`, `true`},
		{socket + " TestRedirectReachesNoOtherServer", socket + "/redirect.go", ` && isSamePort`, ` && (isSamePort || true)`},
	}},
	{"a slow or missing resolver", []remedy{
		{socket + " TestLocalFailures", socket + "/reason.go", `if phase == healthcheck.Resolve || `, `if `},
		{supervisor + " TestCheckBlackHole", socket + "/reason.go", `if phase == healthcheck.Resolve || `, `if `},
		{socket + " TestLocalFailures", socket + "/dial.go", `time.Now().Add(time.Until(deadline)/2)`, `deadline.Add(10*time.Second)`},
	}},
	{"IPv4 and IPv6", []remedy{
		{socket + " TestAddressFamilies", socket + "/dial.go", `, netip.IPv6Loopback()}`, `}`},
		{socket + " TestFallbackToOtherFamily", socket + "/dial.go", ` / time.Duration(len(addrs)-i)`, ``},
	}},
	{"a body that never ends", []remedy{
		{socket + " TestIncompleteBody", socket + "/http.go", `err == nil && mismatch == "" && p.check.Expect == ""`, `false`},
		{socket + " TestHTTPResponses/half_a_large_body,_any", socket + "/http.go", `_, err = io.Copy(io.Discard, response.Body)`, `_, _ = io.Copy(io.Discard, response.Body)`},
	}},
	{"exhausted local ports", []remedy{
		{socket + " TestLocalFailures", socket + "/dial.go", `refused, tries := true, 2`, `refused, tries := true, 1`},
	}},
	{"connection resets that may crash a server", []remedy{
		{socket + " TestNoLeaksOrResets/http_with_an_unexpected_page", socket + "/lingering_close.go", `maxDrainBytes = 1 << 20`, `maxDrainBytes = 1 << 10`},
		{socket + " TestAbandonedProbeClosesCleanly/grpc,_TLS_false,_closed_false", socket + "/lingering_close.go", `if c.returned != nil {`, `if false {`},
		{socket + " TestAbandonedProbeClosesCleanly/grpc,_TLS_false,_closed_true", socket + "/grpc.go", `l.plain.SetDeadline(time.Time{})`, `defer p.applyDeadline(l.plain, deadline)()`},
		{socket + " TestAbandonedProbeClosesCleanly/http,_TLS_true,_closed_false", socket + "/lingering_close.go", `c.Conn.(*tls.Conn); ok`, `c.Conn.(*tls.Conn); false && ok`},
	}},
	{"a request that reaches the machine instead of the task", []remedy{
		{supervisor + " TestProbesRunInsideIsolation", supervisor + "/probe_place.go", `place.OwnNetwork = isolation.Network != task.NetworkHost`, ``},
		{supervisor + " TestFileCheckInRootFS", socket + "/process.go", `how.Resolve |= unix.RESOLVE_IN_ROOT`, ``},
	}},
	{"a hung server whose kernel takes connections", []remedy{
		{socket + " TestStoppedServer", socket + "/tcp.go", `if p.check.Expect == "" {`, `if true {`},
	}},
	{"certificates", []remedy{
		{socket + " TestTLS", socket + "/tls.go", `InsecureSkipVerify: t.SkipVerify`, `InsecureSkipVerify: true`},
		{socket + " TestTLS", socket + "/tls.go", `ServerName: t.ServerName`, `ServerName: ""`},
	}},
	{"misread gRPC answers", []remedy{
		{socket + " TestGRPC", socket + "/grpc.go", `case code == unimplemented:`, `case false:`},
		{socket + " TestGRPC", socket + "/grpc.go", `"Grpc-Timeout": {`, `"X": {`},
		{socket + " TestGRPCOverTLS", socket + "/grpc.go", `newTLSLoader(c.TLS,`, `newTLSLoader(nil,`},
	}},
	{"the supervisor was stopped, or the machine asleep", []remedy{
		{watch + " TestWatcherStopped", watch + "/attempt.go", `a.maxGap > threshold`, `false`},
		{watch + " TestDiscountStall", watch + "/attempt.go", `asleep > threshold`, `false`},
	}},
	{"checks of a process that is being stopped", []remedy{
		{machine + " TestIgnoredResults", machine + "/checks.go", `!run.beingStopped() && `, ``},
		{supervisor + " TestChecksStopWhenTaskIsKilled", machine + "/checks.go", `return m.ending() || m.Pause`, `return false; return m.Pause`},
	}},
	{"an answer that belongs to an earlier run", []remedy{
		{watch + " TestReplaceCheck", watch + "/attempt.go", `next != s {`, `next == nil {`},
	}},
	{"a pid that now belongs to another process", []remedy{
		{command + " TestPidIsNotReused", command + "/process.go", "close(p.exited)\n\t<-p.release", `close(p.exited)`},
		{supervisor + " TestProbeIgnoresRecycledPID", supervisor + "/probe_place.go", `!proc.Alive(pid, start)`, `false`},
	}},
	{"control characters in a target's answer", []remedy{
		{"healthcheck FuzzClean", "healthcheck/clean.go", `!unicode.IsPrint(r)`, `false`},
		{"healthcheck TestClean", "healthcheck/clean.go", `maxTextSize-len("…")-1`, `b.Len()`},
	}},
	{"secrets of the supervisor in a check's environment", []remedy{
		{command + " TestExecutionContext", command + "/command.go", `mergeEnv(withoutEnv(s.Env, "NOTIFY_SOCKET"), extra)`, `mergeEnv(os.Environ(), extra)`},
	}},
	{"a check that runs as root", []remedy{
		{command + " TestExecutionContext", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.UID, s.GID = 0, 0`},
		{command + " TestExecutionContext", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.Umask = 0o22`},
		{command + " TestExecutionContext", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.Rlimits = nil`},
		{command + " TestExecutionContext", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.NoNewPrivs = false`},
		{supervisor + " TestCheckInheritsProcessAttributes", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.OOMAdj = 0`},
		{socket + " TestProbeCredentials", socket + "/enter.go", `err == nil && ids.UID == os.Geteuid()`, `err == nil`},
		{socket + " TestProbeCredentials", socket + "/dial.go", `WriteMsgUnix(b[n:], c.credentials, nil)`, `WriteMsgUnix(b[n:], nil, nil)`},
		{supervisor + " TestCheckUnixSocketAsProcessUser", supervisor + "/probe_place.go", `, ResolveIDs: f.launch.idResolver(id.Process)`, ``},
	}},
	{"a kill that waits for a check", []remedy{
		{watch + " TestStop", watch + "/watch.go", `stopTimeout = 150 * time.Millisecond`, `stopTimeout = time.Minute`},
	}},
	{"a port that is not bound", []remedy{
		{"task/file TestGolden/bad-health.yaml", "task/file/ports.go", `serves(a.Port) ||`, `true ||`},
		{"task TestLaunchRequiresTargetPorts", "task/launch.go", `use.Port.Number(l.Ports) == 0`, `false`},
	}},
	{"an unbounded number of metrics", []remedy{
		{"supervisor/metrics TestTextsMakeNoSeries", "supervisor/metrics/task.go", `last.Latency).Seconds(), t.ID, process, c.Name`, `last.Latency).Seconds(), t.ID, process, c.Name+last.Reason`},
	}},
	{"verdicts that change all the time", []remedy{
		{machine + " TestUnhealthyIsRecordedOnce", machine + "/checks.go", `resultBatchSize = 10`, `resultBatchSize = 1`},
	}},
}
