package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestLogsUntilWithOlderObserver(t *testing.T) {
	f := newLogFixture(t, 2)
	f.ignoreUntil.Store(true)
	f.startTask(0, 1, 4, 5)
	f.startTask(1, 2, 3, 6)
	query := v1.LogQuery{Until: time.Unix(3, 0)}
	lines, warnings, err := f.logs(query, nil)
	if fmt.Sprint(lines) != "[1 2 3]" || warnings != "" || err != nil {
		t.Errorf("got %v, %q, %v; want lines 1 to 3", lines, warnings, err)
	}
	query.Lines = new(1)
	lines, warnings, err = f.logs(query, nil)
	if len(lines) > 0 || !strings.Contains(warnings, "too old") || err != nil {
		t.Errorf("last line: got %v, %q, %v; want only a warning", lines, warnings, err)
	}
}
