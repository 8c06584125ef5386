package fsm

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/transcript"
)

const statesPage = "../../docs/reference/states.md"

// The reference lists each status with its meaning and timeout.
func TestReferenceStatuses(t *testing.T) {
	var out strings.Builder
	out.WriteString("| Status | Meaning | Timeout | Then |\n|---|---|---|---|\n")
	descriptions := statusComments(t)
	for _, s := range Statuses {
		limit, next := describeTimeout(s)
		fmt.Fprintf(&out, "| %s | %s | %s | %s |\n", s, descriptions[s], limit, next)
	}
	transcript.Section(t, statesPage, "statuses", out.String())
}

func minutes(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%d s", d/time.Second)
	}
	return fmt.Sprintf("%d min", d/time.Minute)
}

// statusComments returns the comments of the statuses in table.go.
func statusComments(t *testing.T) map[Status]string {
	file, err := parser.ParseFile(token.NewFileSet(), "table.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	all := map[Status]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		if v, ok := n.(*ast.ValueSpec); ok && v.Comment != nil && len(v.Values) == 1 {
			if word, ok := v.Values[0].(*ast.BasicLit); ok {
				all[Status(strings.Trim(word.Value, `"`))] = strings.TrimSpace(v.Comment.Text())
			}
		}
		return true
	})
	for _, s := range Statuses {
		if all[s] == "" {
			t.Errorf("%s has no comment", s)
		}
	}
	return all
}

// describeTimeout returns how long a status lasts at most, and what follows.
func describeTimeout(s Status) (limit, next string) {
	switch {
	case s.IsTerminal():
		return "retention", "deleted"
	case s == TaskThrottled:
		limit = minutes(MaxBackoff)
	case s == TaskAssigned:
		limit = minutes(LaunchTimeout)
	case s == TaskKilling:
		limit = minutes(KillTimeout) + ", or the task's grace period plus 1 min"
	case s == TaskPartitioned:
		limit = "set by `partition_policy`"
	default:
		return "", ""
	}
	return limit, string(statusAfterTimeout[s])
}
