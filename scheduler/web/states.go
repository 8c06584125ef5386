package web

import (
	"cmp"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// severityClass returns the CSS class of a box that reports something of a severity.
func severityClass(s service.Severity) string {
	switch s {
	case service.SeverityWaiting:
		return "warning"
	case service.SeverityFailing:
		return "broken"
	}
	return ""
}

// cronRunState returns the state that pages show for a cron run, which has a result once it has ended.
func cronRunState(status string, result fsm.Status) string {
	if result != "" {
		return string(result)
	}
	switch status {
	case fsm.RunWaits:
		return "QUEUED"
	case fsm.RunBegins:
		return "STARTED"
	case fsm.RunEnded:
		return string(fsm.TaskFinished)
	}
	return strings.ToUpper(status)
}

// enumWords converts an enum value to words: REASON_AGENT_REMOVED becomes "agent removed".
func enumWords(value string) string {
	value = cmp.Or(service.UpdateStates[fsm.UpdateStatus(value)], strings.TrimPrefix(value, "REASON_"))
	return strings.ToLower(strings.ReplaceAll(value, "_", " "))
}
