package task

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// Limits on submitted input. docs/reference/limits.md lists them all,
// from test/testdata/limits.md.
// They do not apply to a stored job or a launched task.
const (
	// MaxDepth is the maximum nesting of lists and maps, and of template variables.
	MaxDepth = 100
	// MaxJobValues is the maximum number of values (scalars, lists and maps) in a job
	// that is sent to a scheduler.
	MaxJobValues = 100_000
	// MaxJobSize is the maximum size in bytes of a job that a scheduler accepts, as JSON
	// with all defaults filled in.
	MaxJobSize = 4 << 20
	// MaxConstraintValues is the maximum number of values in all constraints of a job.
	// The scheduler compares them with every offer.
	MaxConstraintValues = 10_000

	// Limits on the resources of one task in a scheduler. They keep the total of MaxInstances
	// tasks within an int64.
	maxTaskBytes      Size = 512 << 40 // of memory, and of disk together with storage
	maxTaskProcessors      = 1_000_000 // CPUs, and GPUs
)

// Limits on error reports.
const (
	// MaxErrors is the maximum number of errors that are reported for one input.
	MaxErrors = 100
	// MaxMessageSize is the maximum length in bytes of one error message.
	MaxMessageSize = 1000
)

// TruncateMessage shortens a message to MaxMessageSize bytes by replacing its middle with an
// ellipsis. The end is kept because it often says how to fix the error.
func TruncateMessage(message string) string {
	if len(message) <= MaxMessageSize {
		return message
	}
	return text.TruncateMiddle(message, MaxMessageSize-len("…"))
}

// TruncateLines shortens a report with one error per line to MaxErrors lines of
// MaxMessageSize bytes.
func TruncateLines(report string) string {
	lines := strings.SplitN(report, "\n", MaxErrors+1)
	lines = lines[:min(len(lines), MaxErrors)]
	for i := range lines {
		lines[i] = TruncateMessage(lines[i])
	}
	return strings.Join(lines, "\n")
}

// MeasureJSON returns the number of values in a JSON text and how deep they are nested,
// without allocating. An empty list or map counts as two values. The text need not be valid.
func MeasureJSON(data []byte) (values, depth int) {
	values = 1
	open, inString := 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == '[' || c == '{':
			values++
			open++
			depth = max(depth, open)
		case c == ']' || c == '}':
			open--
		case c == ',':
			values++
		}
	}
	return values, depth
}

// jobLimits reports a job that is too large for a scheduler.
func (v *validator) jobLimits(j *Job) {
	values := 0
	for _, attribute := range slices.Sorted(maps.Keys(j.Constraints)) {
		values += 1 + strings.Count(j.Constraints[attribute], ",")
		if values > MaxConstraintValues {
			v.add(Path{"constraints", attribute}, "the constraints have more than %d values: give the agents a common attribute instead", MaxConstraintValues)
			break
		}
	}
	var size byteCounter
	e := json.NewEncoder(&size)
	e.SetEscapeHTML(false)
	if err := e.Encode(j); err == nil && size > MaxJobSize { // Validate reports values that have no JSON
		v.add(Path{"task"}, "the job is too large: %d bytes with aliases, templates and defaults expanded (limit %d MiB)", size, MaxJobSize>>20)
	}
}

// resourceLimits reports amounts that no agent has, and that would overflow when they are added up.
func (v *validator) resourceLimits(t *Task) {
	r, at := t.Limits(), Path{"task", "resources"}
	if r.CPU > maxTaskProcessors || r.GPU > maxTaskProcessors {
		v.add(at, "too many CPUs or GPUs for one task (limit %d)", maxTaskProcessors)
	}
	if r.RAM > maxTaskBytes {
		v.add(at.With("ram"), "ram is too large: %s (limit %s)", r.RAM, maxTaskBytes)
	}
	if r.Disk > maxTaskBytes {
		v.add(at.With("disk"), "disk is too large: %s (limit %s)", r.Disk, maxTaskBytes)
		return
	}
	left := maxTaskBytes - max(0, r.Disk)
	for i, s := range t.Storage {
		if s.Size > left {
			v.add(Path{"task", "storage", i, "size"}, "storage size is too large: %s (limit %s, together with disk and other storage)", s.Size, maxTaskBytes)
			return
		}
		left -= max(0, s.Size)
	}
}

// byteCounter is a writer that only counts.
type byteCounter int

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
