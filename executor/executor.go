package executor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/dewarhq/dewar/executor/agent"
	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
)

// ErrUnacknowledged means that the task has terminated but the agent has not acknowledged all
// status updates.
var ErrUnacknowledged = errors.New("the agent has not acknowledged the task's final status")

// Run serves one Mesos agent until the task has terminated and the agent knows it. If ctx is
// canceled or an error occurs first, another executor process must take over. Run waits for
// every goroutine that it started; the task and its shim keep running. The error may wrap
// ErrUnacknowledged or supervisor.ErrReplaced.
func Run(ctx context.Context, c Config) error {
	c.Rules.Random = newUUID
	e := &executor{Config: c, session: session.New(c.Rules), timer: time.NewTimer(time.Hour)}
	defer e.timer.Stop()
	if err := e.openJournal(); err != nil {
		return err
	}
	e.Agent.Log, e.Announce.Log = e.log, e.log
	if e.launchedUnverified() {
		e.Agent.TLS.SkipVerify = true
	}
	var err error
	if e.agent, err = agent.Open(e.Agent); err != nil {
		return errors.Join(err, e.journal.Close())
	}
	err = e.loop(ctx)
	e.stopPull()
	e.orphans.close()
	return errors.Join(err, e.close())
}

// launchedUnverified reports whether an earlier release has launched the task without verifying the
// agent. If verification began now and failed, the agent would kill the task.
func (e *executor) launchedUnverified() bool {
	if !e.Agent.VerifyImplied {
		return false
	}
	l, err := e.readLaunch()
	return err == nil && !l.VerifyAgent
}

// executor holds a session with an agent and everything that the session controls. Its fields
// are owned by the goroutine that calls Run.
type executor struct {
	Config
	session         *session.Session
	journal         *journal.Journal
	agent           *agent.Conn
	handle          *supervisorHandle // nil while no supervisor is running
	shim            *client.Conn      // used only while no supervisor is running; nil if not connected
	shimUnreachable bool              // the shim does not respond
	pull            *imagePull        // nil unless an image pull is in progress
	orphans         orphanGuard
	scopeFailed     bool // systemd has not created a scope for the task
	timer           *time.Timer

	compactedSize int64 // the journal's size after the last compaction

	agentDisconnected      bool  // the agent-away file exists
	agentForgot            bool  // that file is not empty
	disconnectedFileSynced bool  // this process has made the file match agentDisconnected
	done                   bool  // the loop must exit
	exitErr                error // if set, another executor process must take over
}

// newUUID returns a random UUID, version 4.
func newUUID() (u [16]byte) {
	rand.Read(u[:]) // never fails
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	return u
}

func now() machine.Instant {
	return machine.Instant{Boot: proc.BootTime(), Wall: time.Now().UnixNano()}
}

func (e *executor) loop(ctx context.Context) error {
	boot, err := proc.BootID()
	if err != nil {
		return err
	}
	e.step(ctx, session.Started{Version: e.Supervisor.Version, BootID: boot})
	e.adoptTask(ctx)
	for !e.done {
		e.connectShim()
		e.setTimer()
		select {
		case n := <-e.agent.Reports():
			e.handleReport(ctx, n)
		case <-e.pull.finished():
			e.finishPull(ctx)
		case s := <-e.handle.statusChanges():
			e.step(ctx, s)
		case <-e.handle.exited():
			err := e.handle.close()
			e.handle = nil
			if errors.Is(err, supervisor.ErrReplaced) {
				return err
			}
			if err == nil {
				e.orphans.registration.Load().Remove()
				return e.checkAcknowledged()
			}
			e.exitErr = err
			e.step(ctx, session.SupervisorExited{Message: formatSentence(err), Gone: errors.Is(err, supervisor.ErrShimLost)})
		case event, ok := <-e.shimEvents():
			e.handleShimEvent(ctx, event, ok)
		case <-e.timer.C:
			e.step(ctx, session.Tick{})
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return cmp.Or(e.exitErr, e.checkAcknowledged())
}

// checkAcknowledged returns ErrUnacknowledged if the agent has not acknowledged all updates.
func (e *executor) checkAcknowledged() error {
	if len(e.session.State().Updates) > 0 {
		return ErrUnacknowledged
	}
	return nil
}

func (e *executor) setTimer() {
	d := time.Hour
	if deadline := e.session.Deadline(); deadline != 0 {
		d = max(0, time.Duration(deadline-proc.BootTime()))
	}
	e.timer.Reset(d)
}

// handleReport converts a report from the agent connection to a session event.
func (e *executor) handleReport(ctx context.Context, report agent.Report) {
	switch {
	case report.Event != nil:
		e.step(ctx, session.Received{Event: report.Event})
	case report.Sent != nil && report.Sent.Call.Update != nil:
		result := session.SendResult{UUID: report.Sent.Call.Update.Status.UUID, Status: report.Sent.Status}
		if report.Sent.Err != nil {
			result.Error = report.Sent.Err.Error()
		}
		e.step(ctx, result)
	case report.Ended != nil:
		e.step(ctx, session.Disconnected{Status: report.Ended.Status, RetryAfter: report.Ended.RetryAfter, Reason: report.Ended.Err.Error()})
	}
}

// step handles an event: it writes the resulting records, then performs the actions.
func (e *executor) step(ctx context.Context, event session.Event) {
	at := now()
	ready := e.session.Step(at, event)
	for _, line := range ready.Log {
		e.log("%s", line)
	}
	e.writeRecords(at, ready.Records)
	e.releaseIfSettled()
	e.syncDisconnectedFile()
	for _, a := range ready.Actions {
		e.perform(ctx, a)
	}
	connected, updates, unacknowledged := e.session.Progress()
	e.handle.setAgentMetrics(metrics.Agent{Connected: connected, Updates: updates, Unacknowledged: unacknowledged})
	e.compactIfDue()
}

// syncDisconnectedFile creates or removes the file that tells users that the agent is unreachable.
func (e *executor) syncDisconnectedFile() {
	away := e.session.Disconnected()
	forgotten := e.session.Forgotten()
	if e.disconnectedFileSynced && away == e.agentDisconnected && forgotten == e.agentForgot {
		return
	}
	e.agentForgot = forgotten
	e.disconnectedFileSynced, e.agentDisconnected = true, away
	path := e.Supervisor.Dir.AgentDisconnected()
	if !away {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			e.log("record that the agent has reconnected: %v", err)
		}
		return
	}
	var content []byte
	if forgotten {
		content = []byte("forgotten\n")
	}
	err := safefile.Replace(path, content, 0o640, safefile.NoSync)
	if err == nil {
		err = os.Chtimes(path, time.Time{}, time.Unix(0, e.session.State().DisconnectedAt.Wall))
	}
	if err != nil {
		e.log("record that the agent is disconnected: %v", err)
	}
}

// log is safe for concurrent use.
func (e *executor) log(format string, args ...any) {
	if e.Supervisor.Log == nil {
		return
	}
	line := time.Now().UTC().Format(time.RFC3339) + " " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ") + "\n"
	_, _ = e.Supervisor.Log.Write([]byte(line)) // a failure most likely means that the disk is full
}

// formatSentence formats an error as a status message for frameworks.
func formatSentence(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if text == "" {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}
