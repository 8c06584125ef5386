package logscan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Probe is what a server's access log has about a probe of an HTTP check that passes.
type Probe struct{ method, path, status string }

// ProbesOf returns the probes that a process may serve, from its HTTP checks and the task-level check.
func ProbesOf(t *task.Task, process string) (probes []Probe) {
	for owner, c := range t.AllChecks() {
		if c.HTTP != nil && (owner == process || owner == "") {
			path, _, _ := strings.Cut(c.HTTP.Endpoint, "?")
			probes = append(probes, Probe{method: c.HTTP.Method, path: path, status: strconv.Itoa(cmp.Or(c.HTTP.Code, 200))})
		}
	}
	return probes
}

// withoutProbes omits the lines that have the method, path and status of a probe as words, unless they report an
// error. A server that dies without a message would otherwise be explained by Dewar's own requests.
func withoutProbes(lines []Line, probes []Probe) []Line {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\"',:=?|()[]{}", r) }
	return withoutTrailingBlanks(slices.DeleteFunc(slices.Clone(lines), func(l Line) bool {
		words := strings.FieldsFunc(l.plain(), isSeparator)
		isProbe := slices.ContainsFunc(probes, func(p Probe) bool {
			return slices.Contains(words, p.method) && slices.Contains(words, p.path) && slices.Contains(words, p.status)
		})
		return isProbe && levelOf(l.plain()) < warningLevel
	}))
}
