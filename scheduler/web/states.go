package web

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/service"
)

// severityClass returns the CSS class of a box that reports something of a severity.
func severityClass(s service.Severity) string {
	return [...]string{service.SeverityWaiting: "warning", service.SeverityFailing: "broken"}[s]
}

// cronRunState returns the state that pages show for a cron run, which has a result once it has ended.
func cronRunState(status string, result core.Status) string {
	states := map[string]string{core.RunWaits: "QUEUED", core.RunBegins: "STARTED", core.RunEnded: "FINISHED"}
	return cmp.Or(string(result), states[status], strings.ToUpper(status))
}

// enumWords converts an enum value to words: REASON_AGENT_REMOVED becomes "agent removed".
func enumWords(value string) string {
	value = cmp.Or(service.UpdateStates[core.UpdateStatus(value)], strings.TrimPrefix(value, "REASON_"))
	return strings.ToLower(strings.ReplaceAll(value, "_", " "))
}

// enumPattern matches a Mesos reason or an update status that a message gives in parentheses
// or at its end.
var enumPattern = regexp.MustCompile(`\((REASON|ROLL|ROLLING)_[A-Z_]+\)|\bREASON_[A-Z_]+$`)

// withoutEnums converts the enum values in a message of the scheduler to words.
func withoutEnums(message string) string {
	return enumPattern.ReplaceAllStringFunc(message, func(match string) string {
		value := strings.Trim(match, "()")
		return strings.Replace(match, value, enumWords(value), 1)
	})
}
