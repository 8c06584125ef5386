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
		{socket + " TestNetworks", socket + "/within.go", `done <- err`, `runtime.UnlockOSThread(); done <- err`},
		{socket + " TestIDs", socket + "/within.go", `become(was) == nil`, `was.UID == 0`},
	}},
	{"zombies", []remedy{
		{command + " TestCommandsThatTimeOut", command + "/process.go", `p.child.Reap()`, ``},
		{command + " TestCommandsThatTimeOut", command + "/exec_slot.go", `x.retry(x.group.Kill)`, ``},
	}},
	{"a grandchild that holds the pipe", []remedy{
		{command + " TestGrandchildHoldsThePipe", command + "/exec_slot.go", `!populated &&`, `(populated || true) &&`},
		{command + " TestOutputOfWhoStays", command + "/output.go", `o.file.SetReadDeadline(time.Unix(0, 1))`, `time.Unix(0, 1)`},
	}},
	{"a check's own usage is charged to the task", []remedy{
		{supervisor + " TestCommandInIsolation", command + "/exec_slot.go", `spec.Group, spec.Joins = x.group.Entry()`, ``},
		{supervisor + " TestCheckIsGreedy", command + "/exec_slot.go", `x.group.Limit(x.r.limits)`, `x.group.Limit(cgroup.Limits{})`},
		{command + " TestCommandsThatStarve", command + "/asker.go", `r.Starved != ""`, `false`},
	}},
	{"all checks start at the same moment", []remedy{
		{watch + " TestHerd", watch + "/pace.go", `len(p.begun) >= most`, `false`},
		{watch + " TestPlace", watch + "/pace.go", `min(off,`, `0*min(off,`},
	}},
	{"a server that sends a byte now and then", []remedy{
		{socket + " TestSlowLoris", socket + "/lingering_close.go", `conn.SetDeadline(deadline)`, `conn.SetDeadline(deadline.Add(10 * time.Second))`},
	}},
	{"a body without end", []remedy{
		{socket + " TestEndlessBody", socket + "/http.go", `maxAnswer = 1 << 20`, `maxAnswer = 1 << 40`},
	}},
	{"redirects", []remedy{
		{socket + " TestRedirect", socket + "/http.go", `return a.hear(conn)`, `(&http.Client{Timeout: time.Second}).Get("http://" + a.hostPort()); return a.hear(conn)`},
	}},
	{"a slow or missing resolver", []remedy{
		{socket + " TestAlone", socket + "/reason.go", `if phase == healthcheck.Resolve || `, `if `},
		{supervisor + " TestCheckBlackHole", socket + "/reason.go", `if phase == healthcheck.Resolve || `, `if `},
		{socket + " TestAlone", socket + "/dial.go", `time.Now().Add(time.Until(deadline)/2)`, `deadline.Add(10*time.Second)`},
	}},
	{"IPv4 and IPv6", []remedy{
		{socket + " TestFamilies", socket + "/dial.go", `, netip.IPv6Loopback()}`, `}`},
		{socket + " TestOtherFamily", socket + "/dial.go", ` / time.Duration(len(addrs)-i)`, ``},
	}},
	{"a body that never ends", []remedy{
		{socket + " TestBodyThatHangs", socket + "/http.go", `err == nil && wrong == "" && a.check.Expect == ""`, `false`},
		{socket + " TestHTTPAnswers/half_a_large_body,_any", socket + "/http.go", `_, err = io.Copy(io.Discard, response.Body)`, `_, _ = io.Copy(io.Discard, response.Body)`},
	}},
	{"exhausted local ports", []remedy{
		{socket + " TestAlone", socket + "/dial.go", `refused, tries := true, 2`, `refused, tries := true, 1`},
	}},
	{"connection resets that may crash a server", []remedy{
		{socket + " TestNoTraces/http_with_another_page_than_is_expected", socket + "/lingering_close.go", `mostRest  = 1 << 20`, `mostRest = 1 << 10`},
		{socket + " TestGivenUp/grpc,_TLS_false,_closed_false", socket + "/lingering_close.go", `if l.returned != nil {`, `if false {`},
		{socket + " TestGivenUp/grpc,_TLS_false,_closed_true", socket + "/grpc.go", `l.plain.SetDeadline(time.Time{})`, `defer a.bound(l.plain, deadline)()`},
		{socket + " TestGivenUp/http,_TLS_true,_closed_false", socket + "/lingering_close.go", `l.Conn.(*tls.Conn); ok`, `l.Conn.(*tls.Conn); false && ok`},
	}},
	{"a request that reaches the machine instead of the task", []remedy{
		{supervisor + " TestAskedFromInside", supervisor + "/asker_place.go", `place.OwnNetwork = isolation.Network != task.NetworkHost`, ``},
		{supervisor + " TestFileOfARootFileSystem", socket + "/place.go", `how.Resolve |= unix.RESOLVE_IN_ROOT`, ``},
	}},
	{"a hung server whose kernel takes connections", []remedy{
		{socket + " TestStopped", socket + "/tcp.go", `if a.check.Expect == "" {`, `if true {`},
	}},
	{"certificates", []remedy{
		{socket + " TestTLS", socket + "/tls.go", `InsecureSkipVerify: t.SkipVerify`, `InsecureSkipVerify: true`},
		{socket + " TestTLS", socket + "/tls.go", `ServerName: t.ServerName`, `ServerName: ""`},
	}},
	{"misread gRPC answers", []remedy{
		{socket + " TestGRPC", socket + "/grpc.go", `case code == unimplemented:`, `case false:`},
		{socket + " TestGRPC", socket + "/grpc.go", `"Grpc-Timeout": {`, `"X": {`},
		{socket + " TestGRPCOverTLS", socket + "/grpc.go", `trustOf(c.TLS,`, `trustOf(nil,`},
	}},
	{"the supervisor was stopped, or the machine asleep", []remedy{
		{watch + " TestStopped", watch + "/attempt.go", `a.unseen > most`, `false`},
		{watch + " TestFair", watch + "/attempt.go", `asleep > most`, `false`},
	}},
	{"checks of a process that is being stopped", []remedy{
		{machine + " TestAnswersThatDoNotCount", machine + "/checks.go", `!run.beingStopped() && `, ``},
		{supervisor + " TestCheckOfTheDying", machine + "/checks.go", `return m.Phase() != Active || m.Pause`, `return false; return m.Pause`},
	}},
	{"an answer that belongs to an earlier run", []remedy{
		{watch + " TestReplaced", watch + "/attempt.go", `next != s {`, `next == nil {`},
	}},
	{"a pid that now belongs to another process", []remedy{
		{command + " TestNumberIsKept", command + "/process.go", "close(p.exited)\n\t<-p.release", `close(p.exited)`},
		{supervisor + " TestRecycled", supervisor + "/asker_place.go", `!shim.Alive(pid, start)`, `false`},
	}},
	{"control characters in a target's answer", []remedy{
		{"healthcheck FuzzClean", "healthcheck/clean.go", `!unicode.IsPrint(r)`, `false`},
		{"healthcheck TestClean", "healthcheck/clean.go", `b.Len()+utf8.RuneLen(r)+1 > mostText-len("…")`, `false`},
	}},
	{"secrets of the supervisor in a check's environment", []remedy{
		{command + " TestPlace", command + "/command.go", `with(without(s.Env, "NOTIFY_SOCKET"), extra)`, `with(os.Environ(), extra)`},
	}},
	{"a check that runs as root", []remedy{
		{command + " TestPlace", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.UID, s.GID = 0, 0`},
		{command + " TestPlace", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.Umask = 0o22`},
		{command + " TestPlace", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.Rlimits = nil`},
		{command + " TestPlace", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.NoNewPrivs = false`},
		{supervisor + " TestCheckIsLikeItsProcess", command + "/command.go", `s := c.Spec`, `s := c.Spec; s.OOMAdj = 0`},
		{socket + " TestIDs", socket + "/within.go", `err == nil && who.UID == os.Geteuid()`, `err == nil`},
		{socket + " TestIDs", socket + "/dial.go", `WriteMsgUnix(b[n:], c.whose, nil)`, `WriteMsgUnix(b[n:], nil, nil)`},
		{supervisor + " TestCheckUnixSocketAs", supervisor + "/asker_place.go", `, As: a.launch.idsOf(id.Process)`, ``},
	}},
	{"a kill that waits for a check", []remedy{
		{watch + " TestStop", watch + "/watch.go", `patience = 150 * time.Millisecond`, `patience = time.Minute`},
	}},
	{"a port that is not bound", []remedy{
		{"task/file TestGolden/bad-health.yaml", "task/file/ports.go", `serves(a.Port) ||`, `true ||`},
		{"task TestLaunchBindsAskedPorts", "task/launch.go", `asked.Port.Number(l.Ports) == 0`, `false`},
	}},
	{"an unbounded number of metrics", []remedy{
		{"supervisor/metrics TestTextsMakeNoSeries", "supervisor/metrics/task.go", `last.Latency).Seconds(), t.ID, process, c.Name`, `last.Latency).Seconds(), t.ID, process, c.Name+last.Reason`},
	}},
	{"verdicts that change all the time", []remedy{
		{machine + " TestUnhealthyIsSaidOnce", machine + "/checks.go", `gatheredAnswers = 10`, `gatheredAnswers = 1`},
	}},
}
