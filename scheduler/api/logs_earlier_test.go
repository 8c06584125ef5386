package api

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestLogsOfEarlierTasks(t *testing.T) {
	f := newLogFixture(t, 1)
	first, dir := f.startTask(0, 1, 2)
	f.replace(first, 0)
	second, _ := f.startTask(0, 3)
	f.replace(second, 0)
	f.startTask(0, 4)
	// want has the lines, and the field Earlier of each warning.
	expect := func(q v1.LogQuery, want string) {
		t.Helper()
		var earlier []bool
		lines, warnings, err := f.logs(q, func(batch *v1.LogBatch) error {
			for _, w := range batch.Warnings {
				earlier = append(earlier, w.Earlier)
			}
			return nil
		})
		if got := fmt.Sprint(lines, earlier); got != want || err != nil {
			t.Errorf("%+v: got %s, %q, %v; want %s", q, got, warnings, err, want)
		}
	}
	period := v1.LogQuery{Earlier: true, Since: time.Unix(2, 0)}
	expect(period, "[2 3 4] []")
	expect(v1.LogQuery{Earlier: true, Until: time.Unix(3, 0), Lines: new(2)}, "[2 3] []")
	expect(v1.LogQuery{Task: first, Follow: true}, "[1 2] []")
	f.check(os.RemoveAll(string(dir)))
	expect(period, "[3 4] [true]")
	expect(v1.LogQuery{Since: period.Since}, "[4] []") // older clients fail on any warning
	expect(v1.LogQuery{Task: first}, "[] [false]")
	expect(v1.LogQuery{Earlier: true, Since: time.Now().Add(time.Hour)}, "[] []")
	f.down.Store("h0", true)
	expect(period, "[] [false]")
}
