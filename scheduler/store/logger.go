package store

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logger passes on raft's errors, and repeats each at most once a minute. Raft's warnings and
// information are logged at the debug level, because leaderObserver logs what operators need of them.
type logger struct {
	hclog.Logger // discards everything
	log          logFunc
	history      *logHistory
	args         []any
}

// logFunc is the Log method of a slog.Logger.
type logFunc func(ctx context.Context, level slog.Level, message string, args ...any)

// logHistory records when each message was last logged.
type logHistory struct {
	mu       sync.Mutex
	loggedAt map[string]time.Time
}

const logRepeatInterval = time.Minute

func newLogger(log logFunc) hclog.Logger {
	return &logger{Logger: hclog.NewNullLogger(), log: log, history: &logHistory{loggedAt: map[string]time.Time{}}}
}

func (l *logger) Info(msg string, args ...any)  { l.logAt(slog.LevelDebug, msg, args) }
func (l *logger) Warn(msg string, args ...any)  { l.logAt(slog.LevelDebug, msg, args) }
func (l *logger) Error(msg string, args ...any) { l.logThrottled(msg, args) }

func (l *logger) With(args ...any) hclog.Logger {
	child := *l
	child.args = append(l.args[:len(l.args):len(l.args)], args...)
	return &child
}

func (l *logger) Named(string) hclog.Logger      { return l }
func (l *logger) ResetNamed(string) hclog.Logger { return l }

func (l *logger) logThrottled(msg string, args []any) {
	l.history.mu.Lock()
	last, ok := l.history.loggedAt[msg]
	due := !ok || time.Since(last) > logRepeatInterval
	if due {
		l.history.loggedAt[msg] = time.Now()
	}
	l.history.mu.Unlock()
	if due {
		l.logAt(slog.LevelError, msg, args)
	}
}

func (l *logger) logAt(level slog.Level, msg string, args []any) {
	var b strings.Builder
	pairs := append(l.args[:len(l.args):len(l.args)], args...)
	for i := 0; i+1 < len(pairs); i += 2 {
		value := pairs[i+1]
		if format, ok := value.(hclog.Format); ok { // a format string and its arguments
			value = fmt.Sprintf(fmt.Sprint(format[0]), format[1:]...)
		}
		fmt.Fprintf(&b, ", %v %v", pairs[i], value)
	}
	l.log(context.Background(), level, "raft: "+msg+b.String())
}

// leaderObserver returns an observer that logs leader changes. It logs in the filter function,
// which raft calls synchronously, so no channel has to be read.
func (s *Store) leaderObserver() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if l, ok := o.Data.(raft.LeaderObservation); ok && s.peers != nil {
			if l.LeaderID == "" {
				s.config.Log.Warn("the cluster has no leader", "event", "leader", "status", "none")
			} else {
				s.config.Log.Info(fmt.Sprintf("the leader is %s at %s", l.LeaderID, l.LeaderAddr), "event", "leader", "status", "known")
			}
		}
		return false
	})
}
