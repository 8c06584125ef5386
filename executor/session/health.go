package session

import (
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
)

// summaryOf returns the health summary in a status. The updates of a plain command have none.
func summaryOf(status *mesos.TaskStatus) (summary health.Summary, ok bool) {
	for _, l := range status.GetLabels().GetLabels() {
		if l.Key == health.Label {
			decoded, err := health.Decode(l.GetValue())
			return decoded, err == nil
		}
	}
	return health.Summary{}, false
}

// withSummary returns a copy of labels, which may be nil, with the given health summary.
func withSummary(labels *mesos.Labels, summary health.Summary) *mesos.Labels {
	others := slices.DeleteFunc(slices.Clone(labels.GetLabels()), func(l mesos.Label) bool { return l.Key == health.Label })
	return &mesos.Labels{Labels: append(others, mesos.Label{Key: health.Label, Value: new(summary.Encode())})}
}

// firstLabels returns the labels of a task's first update: the summary, unless the task is a
// plain command.
func firstLabels(info *mesos.TaskInfo, summary health.Summary) *mesos.Labels {
	if info.Command != nil {
		return nil
	}
	return withSummary(nil, summary)
}

// readinessDiffers reports whether exactly one of two statuses has a summary that is ready.
func readinessDiffers(a, b *mesos.TaskStatus) bool {
	first, _ := summaryOf(a)
	second, _ := summaryOf(b)
	return first.Ready != second.Ready
}

// urgentFields returns the fields of a status's health summary that a scheduler acts on. They
// exclude further failures in a crash loop.
func urgentFields(status *mesos.TaskStatus) health.Summary {
	s, _ := summaryOf(status)
	urgent := health.Summary{Ready: s.Ready, Listed: s.Listed, Stopping: s.Stopping, CrashLoop: s.CrashLoop, Restart: s.Restart}
	if s.CrashLoop == "" {
		urgent.Failures = s.Failures
	}
	return urgent
}

// withoutDetail returns a status's health summary with its problem, but without the text, which has the details.
func withoutDetail(status *mesos.TaskStatus) health.Summary {
	s, _ := summaryOf(status)
	s.Reason = ""
	return s
}

// equalBy reports whether two statuses with health summaries are equal if only some fields of the
// summaries count.
func equalBy(fields func(*mesos.TaskStatus) health.Summary, a, b mesos.TaskStatus) bool {
	for _, status := range []*mesos.TaskStatus{&a, &b} {
		if _, ok := summaryOf(status); !ok {
			return false
		}
		status.Labels = withSummary(status.Labels, fields(status))
	}
	return a.Equal(&b)
}
