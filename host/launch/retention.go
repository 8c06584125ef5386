package launch

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// FinishedTask is a candidate for removal.
type FinishedTask struct {
	ID    string    `json:"id"`
	Ended time.Time `json:"ended"`
	Size  int64     `json:"size"` // bytes on disk
}

// RetentionPolicy bounds the finished tasks that are retained. A zero field means no limit.
type RetentionPolicy struct {
	Age   time.Duration // time since the task finished
	Count int           // number of finished tasks
	Size  int64         // total bytes of all finished tasks
}

// ExpiredTask is a task selected for removal, with the limit that it exceeds.
type ExpiredTask struct {
	FinishedTask
	Reason string `json:"reason"`
}

// SelectExpired returns the tasks to remove, oldest first, so that the rest are within the limits. The
// newest are retained: any task older than a removed one is also removed.
func SelectExpired(tasks []FinishedTask, limits RetentionPolicy, now time.Time) []ExpiredTask {
	tasks = slices.Clone(tasks)
	slices.SortFunc(tasks, func(a, b FinishedTask) int { return b.Ended.Compare(a.Ended) })
	var out []ExpiredTask
	kept, size, fits := 0, int64(0), true
	for _, t := range tasks {
		reason := ""
		switch {
		case limits.Age > 0 && now.Sub(t.Ended) > limits.Age:
			reason = fmt.Sprintf("finished more than %s ago", limits.Age)
		case limits.Count > 0 && kept >= limits.Count:
			reason = "exceeds the limit of " + text.Count(limits.Count, "finished task")
		case limits.Size > 0 && !(fits && size+t.Size <= limits.Size):
			fits = false
			reason = fmt.Sprintf("finished tasks exceed the size limit of %s", task.Size(limits.Size))
		}
		if reason != "" {
			out = append(out, ExpiredTask{t, reason})
			continue
		}
		kept++
		size += t.Size
	}
	slices.Reverse(out)
	return out
}
