package file

import (
	"fmt"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/yamltext"
)

// Limits on what this package reads. docs/reference/limits.md lists them.
const (
	// MaxSize is the maximum size of a task or job file in bytes.
	MaxSize = 32 << 20
	// MaxEnvFileSize is the maximum size of an env_file in bytes.
	MaxEnvFileSize = 1 << 20
	// MaxJobListSize is the maximum length of a list in a job that is sent to a scheduler.
	MaxJobListSize = 10_000

	maxYAMLSize    = 16 << 20
	maxParsedSize  = 4096 // of a number, duration, schedule or other value that is not free text
	maxPortMapSize = 256  // resolving a name takes up to one step per entry
)

// limits bound the work for one input.
type limits struct {
	tokens int // YAML tokens, as estimateTokens counts them
	values int // scalars, lists, maps and templates, after expansion
	bytes  int // total length of keys and scalars, after expansion
	items  int // length of one list
}

var (
	fileLimits = limits{tokens: 1_000_000, values: 500_000, bytes: 64 << 20, items: 50_000}
	jobLimits  = limits{tokens: 300_000, values: task.MaxJobValues, bytes: task.MaxJobSize, items: MaxJobListSize}
)

// budget counts values and bytes against limits. Parsing and decoding each have their own,
// because aliases are expanded by the first, and templates and env files by the second.
type budget struct {
	limits     limits
	usedValues int
	usedBytes  int
}

func (b *budget) exceeded() bool {
	return b.usedValues > b.limits.values || b.usedBytes > b.limits.bytes
}

// spend adds to the counts, and returns an error if one of them is over its limit.
func (b *budget) spend(values, bytes int) error {
	b.usedValues += values
	b.usedBytes += bytes
	const expanded = "with aliases, templates and env files expanded"
	switch {
	case b.usedValues > b.limits.values:
		return fmt.Errorf("too many values: more than %d %s", b.limits.values, expanded)
	case b.usedBytes > b.limits.bytes:
		return fmt.Errorf("too much text: more than %d MiB %s", b.limits.bytes>>20, expanded)
	}
	return nil
}

func tooLargeError(format string, limit int) Error {
	return errorAt(position{1, 1}, "the file is too large: the limit for %s is %d MiB", format, limit>>20)
}

func tooDeepError(pos position) Error {
	return errorAt(pos, "%s", yamltext.ErrTooDeep)
}

// boundedMap is mapOf for a map with a maximum number of entries.
func boundedMap[T any](k kind[T], limit int) kind[map[string]T] {
	unbounded := mapOf(k)
	return kind[map[string]T]{
		decode: func(d *decoder, n *node, to *map[string]T) {
			if len(n.fields) > limit {
				d.fail(n.pos, "%s has %d entries (limit %d)", d.subject(), len(n.fields), limit)
				return
			}
			unbounded.decode(d, n, to)
		},
		schema: unbounded.schema,
	}
}
