package watch

import (
	"container/heap"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
)

// Question is a check that is made repeatedly.
type Question struct {
	Process, Check string // names; together they are unique
	Run            int    // number of the run that is checked
	Interval       time.Duration
	Timeout        time.Duration
	Asker          healthcheck.Asker // the Watch closes it when the question is dropped
}

// Result is an answer.
type Result struct {
	Process, Check string
	Run            int
	Answer         healthcheck.Answer
	At             time.Time     // when it was given
	Boot           int64         // the same by CLOCK_BOOTTIME, in nanoseconds
	Late           time.Duration // delay with which the attempt began
	Missed         int           // attempts that were skipped before this one
}

// Watch asks questions. Use New to make one. All methods may be called from any goroutine.
type Watch struct {
	task   string
	boot   func() int64
	wakeup chan struct{} // of capacity 1

	mu       sync.Mutex
	subjects map[key]*schedule
	queue    queue
	asking   map[key]*attempt // the last running attempt, even if its question was dropped
	told     []Result
	errs     []error
	timer    *time.Timer // nil: nothing was ever asked
	armed    time.Time   // what the timer is set to; zero: not set
	pace     pace
	stopped  bool
	running  sync.WaitGroup // goroutines for attempts, and for closing Askers
}

type key struct{ process, check string }

// schedule is a question with the state of its schedule. All fields except the question are
// protected by the Watch's lock.
type schedule struct {
	Question
	key
	place   time.Time // any moment at the question's final position in the interval
	due     time.Time // when the running attempt was due, or else the next one is
	at      time.Time // when it is to be handled next
	index   int       // position in the queue
	attempt *attempt  // the running attempt; nil: none
	missed  int
}

// patience is how long Stop waits for attempts to end and their connections to close, which takes
// up to 100 ms.
const patience = 150 * time.Millisecond

// New returns a Watch for a task's questions.
func New(task string) *Watch {
	return &Watch{task: task, boot: bootTime, wakeup: make(chan struct{}, 1), subjects: make(map[key]*schedule), asking: make(map[key]*attempt)}
}

// Ready returns a channel that receives a value when there is something to Take.
func (w *Watch) Ready() <-chan struct{} { return w.wakeup }

// Take returns the answers since the last call, in the order in which they were given, and errors
// from closing Askers.
func (w *Watch) Take() ([]Result, []error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	told, errs := w.told, w.errs
	w.told, w.errs = nil, nil
	return told, errs
}

// Add starts to ask questions. A question with the names of an earlier one replaces it.
func (w *Watch) Add(questions ...Question) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, q := range questions {
		w.drop(key{q.Process, q.Check})
		w.pace.add(q.Interval)
	}
	now := time.Now()
	boot := now.Add(-time.Duration(w.boot()))
	for _, q := range questions {
		s := &schedule{Question: q, key: key{q.Process, q.Check}, place: boot.Add(place(w.task, q))}
		if w.stopped {
			w.close(s)
			continue
		}
		s.due = w.pace.first(now)
		s.at = s.due
		w.subjects[s.key] = s
		heap.Push(&w.queue, s)
	}
	w.arm()
}

// Drop ends a question. A running attempt is ended. Its answer is not reported, nor are answers
// that have not been taken yet.
func (w *Watch) Drop(process, check string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drop(key{process, check})
	w.arm()
}

func (w *Watch) drop(k key) {
	s, ok := w.subjects[k]
	if !ok {
		return
	}
	delete(w.subjects, k)
	w.pace.remove(s.Interval)
	heap.Remove(&w.queue, s.index)
	kept := w.told[:0]
	for _, t := range w.told {
		if t.Process != k.process || t.Check != k.check {
			kept = append(kept, t)
		}
	}
	w.told = kept
	w.close(s)
}

// close closes the Asker of a question that is no longer asked.
func (w *Watch) close(s *schedule) {
	w.running.Go(func() {
		if err := s.Asker.Close(); err != nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.errs = append(w.errs, err)
			w.ring()
		}
	})
}

// Stop drops all questions and waits up to 150 ms for running attempts. It returns false if one is
// still running then. Afterwards no question can be added.
func (w *Watch) Stop() bool {
	w.mu.Lock()
	w.stopped = true
	for k := range w.subjects {
		w.drop(k)
	}
	w.arm()
	w.mu.Unlock()
	ended := make(chan struct{})
	go func() { w.running.Wait(); close(ended) }()
	select {
	case <-ended:
		return true
	case <-time.After(patience):
		return false
	}
}

func (w *Watch) ring() {
	select {
	case w.wakeup <- struct{}{}:
	default:
	}
}

// arm sets the timer for the first question in the queue.
func (w *Watch) arm() {
	var first time.Time
	if len(w.queue) > 0 {
		first = w.pace.together(later(w.queue[0].at, w.pace.free))
	}
	if first.Equal(w.armed) {
		return
	}
	w.armed = first
	switch {
	case first.IsZero():
		w.timer.Stop()
	case w.timer == nil:
		w.timer = time.AfterFunc(time.Until(first), w.wake)
	default: // it may still fire for the previous setting
		w.timer.Reset(time.Until(first))
	}
}

// wake handles all questions that are due.
func (w *Watch) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, armed := time.Now(), w.armed
	w.armed = time.Time{}
	for len(w.queue) > 0 && !w.queue[0].at.After(now) {
		s := w.queue[0]
		switch {
		case s.attempt != nil:
			w.reportHung(s, now)
			s.attempt.look(now)
			s.at = now.Add(s.untilLook())
			heap.Fix(&w.queue, 0)
		case w.asking[s.key] != nil && w.asking[s.key].lost.After(now):
			s.at = w.asking[s.key].lost
			heap.Fix(&w.queue, 0)
		case !w.pace.begin(now):
			w.arm()
			return
		default:
			w.begin(s, now, now.Sub(later(s.at, armed)))
			heap.Fix(&w.queue, 0)
		}
	}
	w.pace.free = time.Time{}
	w.arm()
}

// queue is a heap of the subjects, ordered by when they are to be handled.
type queue []*schedule

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].at.Before(q[j].at) }
func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *queue) Push(x any) {
	s := x.(*schedule)
	s.index = len(*q)
	*q = append(*q, s)
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	s := (*q)[last]
	(*q)[last], *q = nil, (*q)[:last]
	return s
}
