package eventlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/view/jobs"
)

// follower logs the events of a store.
type follower struct {
	store  *store.Store
	log    *slog.Logger
	cursor uint64                  // of the last event that it has handled
	tasks  map[string]*trackedTask // the active tasks at that cursor, by ID

	readyTasks      map[fsm.Key]int         // how many of those tasks are ready, by job
	flapping        map[string]*trackedTask // those that are flapping, by ID
	stableCheckedAt time.Time               // when endFlapping last checked them

	// The last message of a task, and the result of reword. That takes longer than all the rest of a
	// record, and the tasks of lost agents have the same message.
	lastMessage, lastCause string
}

// Start logs the events that this node records from now on. The function that it returns logs those
// that are left, and then stops; call it after the store is closed.
func Start(st *store.Store, log *slog.Logger) (stop func()) {
	f := &follower{store: st, log: log}
	f.loadState()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.follow(ctx)
		<-ctx.Done()
		f.follow(ctx) // events may have arrived together with the end of the store or of ctx
	}()
	return func() {
		cancel()
		<-done
	}
}

// follow handles events until none is left, and ctx is done or the store has ended.
func (f *follower) follow(ctx context.Context) {
	for {
		events, err := f.awaitEvents(ctx)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			if f.store.HasTerm() {
				f.endFlapping(time.Now(), true)
			}
		case errors.Is(err, store.ErrTooOld):
			f.skipToPresent()
		case err != nil:
			return
		}
		for i := range events {
			f.handle(&events[i])
		}
	}
}

// awaitEvents returns the next events. While a task is flapping, it times out after stableCheckInterval.
func (f *follower) awaitEvents(ctx context.Context) ([]store.AppliedEvent, error) {
	if len(f.flapping) > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stableCheckInterval)
		defer cancel()
	}
	return f.store.Follow(ctx, f.cursor)
}

// loadState continues from the current state.
func (f *follower) loadState() {
	var lastEventAt time.Time
	f.cursor = f.store.View(func(s *fsm.State) {
		f.tasks = trackTasks(s)
		lastEventAt = s.Now
	})
	f.readyTasks = map[fsm.Key]int{}
	f.flapping = map[string]*trackedTask{}
	for id, tracked := range f.tasks {
		tracked.readiness = knownReadiness(tracked.task)
		if tracked.readiness.current == ready {
			f.addReadyTasks(tracked.task.Job, 1)
		}
		if tracked.readiness.isFlapping() {
			f.flapping[id] = tracked
		}
	}
	f.endFlapping(lastEventAt, false)
}

// skipToPresent handles a gap in the events. If it comes from a snapshot or a restored backup, this
// node has nothing to log about it.
func (f *follower) skipToPresent() {
	previous := f.cursor
	f.loadState()
	isSkippedOwn := func(e store.AppliedEvent) bool { return e.Own && e.Cursor <= f.cursor }
	if slices.ContainsFunc(f.store.Recent(), isSkippedOwn) {
		skipped := int(f.cursor - previous)
		f.log.Error(fmt.Sprintf("dropped the log records of %s: the events arrived too fast", text.Count(skipped, "event")), "dropped", skipped)
	}
}

// handle logs an event: first the request, and then its effects.
func (f *follower) handle(e *store.AppliedEvent) {
	f.cursor = e.Cursor
	f.endFlapping(e.Event.At, e.Own)
	if e.Own {
		if request, ok := service.DescribeRequest(&e.Event); ok {
			request.Log(f.log)
		}
	}
	f.handleTasks(e)
	if e.Own {
		f.logChanges(e)
	}
}

// reword returns a message of the scheduler or an executor as "dewar cluster events" prints it.
// URLs are redacted first, while the characters that end them are still there.
func reword(message string) string {
	if message == "" {
		return ""
	}
	return jobs.Message(text.RedactURLs(message))
}

// withDetail returns "summary: detail", or only the summary if there is no detail.
func withDetail(summary, detail string) string {
	if detail == "" {
		return summary
	}
	return summary + ": " + detail
}

// emit logs a record, and omits attributes that are empty strings. Unlike the methods of
// slog.Logger, it does not look up its caller, which would add a tenth to the cost.
func emit(log *slog.Logger, level slog.Level, message string, attrs ...slog.Attr) {
	ctx := context.Background()
	if !log.Enabled(ctx, level) {
		return
	}
	record := slog.NewRecord(time.Now(), level, message, 0)
	record.AddAttrs(slices.DeleteFunc(attrs, func(a slog.Attr) bool { return a.Value.Kind() == slog.KindString && a.Value.String() == "" })...)
	_ = log.Handler().Handle(ctx, record) // as in slog.Logger, there is nowhere to report an error
}
