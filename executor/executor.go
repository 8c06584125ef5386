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
	"syscall"
	"time"

	"github.com/dewarhq/dewar/executor/agent"
	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
)

// ErrUnacknowledged means that the task is over, but that the agent has not acknowledged all updates.
var ErrUnacknowledged = errors.New("the executor ends, and the agent has not acknowledged how its task ended")

// Run serves one Mesos agent until its task is over and the agent knows that, ctx ends, or
// something fails; then another executor process has to continue. It returns when everything that
// it started has returned; the task and its shim continue. The error wraps ErrUnacknowledged or
// supervisor.ErrReplaced where it is one of these.
func Run(ctx context.Context, c Config) error {
	c.Rules.Random = newUUID
	b := &executor{Config: c, session: session.New(c.Rules), timer: time.NewTimer(time.Hour)}
	defer b.timer.Stop()
	if err := b.open(); err != nil {
		return err
	}
	b.Agent.Log, b.Announce.Log = b.log, b.log
	var err error
	if b.agent, err = agent.Open(b.Agent); err != nil {
		return errors.Join(err, b.journal.Close())
	}
	err = b.loop(ctx)
	b.stopPull()
	return errors.Join(err, b.close())
}

// executor is a session with an agent, and everything that it controls. Its fields belong to the
// goroutine of Run.
type executor struct {
	Config
	session *session.Session
	journal *journal.Journal
	agent   *agent.Conn
	handle  *supervisorHandle // the task's supervisor; nil while there is none …
	shim    *client.Conn      // … and then the connection to the shim, if that answers
	alone   bool              // the shim does not answer
	pull    *pull             // of the task's images; nil: none is in progress
	timer   *time.Timer

	compacted int64 // the journal's size after the last compaction

	away  bool  // the file agent-away exists …
	shown bool  // … or does not, as this process has ensured
	left  bool  // there is nothing more to do …
	fault error // … or another process has to do it
}

// newUUID returns a random UUID, version 4.
func newUUID() (u [16]byte) {
	rand.Read(u[:]) // never fails
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	return u
}

func now() machine.Instant {
	return machine.Instant{Boot: shim.BootTime(), Wall: time.Now().UnixNano()}
}

func (b *executor) loop(ctx context.Context) error {
	boot, err := shim.BootID()
	if err != nil {
		return err
	}
	b.step(ctx, session.TakenUp{Version: b.Supervisor.Version, BootID: boot})
	b.adopt(ctx)
	for !b.left {
		b.connectShim()
		b.setTimer()
		select {
		case n := <-b.agent.News():
			b.hear(ctx, n)
		case <-b.pull.ended():
			b.pulled(ctx)
		case s := <-b.handle.statusChanges():
			b.step(ctx, s)
		case <-b.handle.ended():
			err := b.handle.close()
			b.handle = nil
			if errors.Is(err, supervisor.ErrReplaced) {
				return err
			}
			if err == nil {
				return b.checkAcknowledged()
			}
			b.fault = err
			b.step(ctx, session.SupervisorExited{Why: sentence(err), Gone: errors.Is(err, supervisor.ErrShimLost)})
		case event, ok := <-b.shimEvents():
			b.hearShim(ctx, event, ok)
		case <-b.timer.C:
			b.step(ctx, session.Tick{})
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return cmp.Or(b.fault, b.checkAcknowledged())
}

// checkAcknowledged returns ErrUnacknowledged if the agent has not acknowledged all updates.
func (b *executor) checkAcknowledged() error {
	if len(b.session.State().Updates) > 0 {
		return ErrUnacknowledged
	}
	return nil
}

func (b *executor) setTimer() {
	d := time.Hour
	if at := b.session.Deadline(); at != 0 {
		d = max(0, time.Duration(at-shim.BootTime()))
	}
	b.timer.Reset(d)
}

// hear passes the connection's reports on to the session.
func (b *executor) hear(ctx context.Context, n agent.News) {
	switch {
	case n.Event != nil:
		b.step(ctx, session.Heard{Event: n.Event})
	case n.Sent != nil && n.Sent.Call.Update != nil:
		a := session.Answered{UUID: n.Sent.Call.Update.Status.UUID, Status: n.Sent.Status}
		if n.Sent.Err != nil {
			a.Fault = n.Sent.Err.Error()
		}
		b.step(ctx, a)
	case n.Ended != nil:
		b.step(ctx, session.Disconnected{Status: n.Ended.Status, RetryAfter: n.Ended.RetryAfter, Why: n.Ended.Err.Error()})
	}
}

// step handles an event: it records first, and then acts.
func (b *executor) step(ctx context.Context, event session.Event) {
	at := now()
	ready := b.session.Step(at, event)
	for _, line := range ready.Log {
		b.log("%s", line)
	}
	b.record(at, ready.Records)
	b.showAway()
	for _, a := range ready.Acts {
		b.act(ctx, a)
	}
	connected, made, unacknowledged := b.session.Progress()
	b.handle.show(metrics.Agent{Connected: connected, Updates: made, Unacknowledged: unacknowledged})
	b.compactIfDue()
}

// showAway creates or removes the file that tells users that the agent is away.
func (b *executor) showAway() {
	away := b.session.Away()
	if b.shown && away == b.away {
		return
	}
	b.shown, b.away = true, away
	path := b.Supervisor.Dir.AgentAway()
	if !away {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			b.log("say that the agent is back: %v", err)
		}
		return
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o640) // one from an earlier process already has the right time
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		b.log("say that the agent is away: %v", err)
	}
}

// log may be called by any goroutine.
func (b *executor) log(format string, args ...any) {
	if b.Supervisor.Log == nil {
		return
	}
	line := time.Now().UTC().Format(time.RFC3339) + " " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ") + "\n"
	_, _ = b.Supervisor.Log.Write([]byte(line)) // most likely it fails because the disk is full
}

// sentence formats an error for frameworks.
func sentence(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if text == "" {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}
