package taskdir

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// FuzzRead writes arbitrary data to a task's files. Read must not panic, and must report an
// unusable task.json.
func FuzzRead(f *testing.F) {
	w := newTestTask(f, f.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.start(runID("a", 0))
	taskJSON, taskErr := os.ReadFile(w.dir.TaskJSON())
	whole, journalErr := os.ReadFile(w.dir.Journal())
	if taskErr != nil || journalErr != nil {
		f.Fatal(taskErr, journalErr)
	}
	failing := encodeFields("version", "1", "exit", "2", "count", "3", "wall", "5", "next", "6", "stderr", "no\n", "end", "1")
	request := encodeFields("grace", "1.5", "by", "me", "reason", "enough", "wall", "7")
	f.Add(taskJSON, whole, failing, request)
	f.Add([]byte("{}"), whole[3:], []byte("x"), []byte{0})
	f.Add(taskJSON[:40], []byte(nil), failing[:9], request[:3])
	f.Fuzz(func(t *testing.T, taskJSON, journal, failing, request []byte) {
		w.t = t
		w.writeFile(w.dir.TaskJSON(), taskJSON)
		w.writeFile(w.dir.Journal(), journal)
		w.writeFile(w.dir.SupervisorFailing(), failing)
		w.writeFile(w.dir.Shutdown(), request)
		v := mustRead(t, w.dir)
		if v.Launch == nil && v.Quarantine == nil && !(v.Finished() && len(v.Problems) > 0) {
			t.Error("an unusable task.json was not reported")
		}
		if v.Condition() == "" {
			t.Error("Condition is empty")
		}
		v.UnmetDependencies("a")
		v.StopProgress(Now())
		for _, err := range Records(w.dir) {
			if err != nil && err.Error() == "" {
				t.Error("Records returned an error without a message")
			}
		}
	})
}
