package supervisor

import (
	"os"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The journal has no secret, and the sentences that statuses, notifications and Mesos get have no credentials.
func TestStoredOutputRevealsNothing(t *testing.T) {
	needs.Time(t)
	dir := task.Dir(t.TempDir())
	id := task.RunID{Process: "web"}
	logPath := dir.Logs(id) + "/stderr"
	launch := newLaunchedTask(dir, task.Launch{Task: task.Task{Processes: []task.Process{{Name: "web"}}}}, "")
	if err := os.MkdirAll(dir.Logs(id), 0o700); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		log := leaky.Draw(t)
		logged := rapid.SampledFrom([]string{log.Text, ""}).Draw(t, "log") // without it, there is only the shim's tail
		if err := os.WriteFile(logPath, []byte(logged), 0o600); err != nil {
			t.Fatal(err)
		}
		status := protocol.Status{Tail: log.Text[max(0, len(log.Text)-protocol.MaxTail):]}
		run := machine.Run{Stop: rapid.SampledFrom([]*machine.StopState{nil, {At: machine.Instant{Wall: time.Now().UnixNano()}}}).Draw(t, "stop")}
		output := failedOutput{launch: &launch, id: id, secrets: mask.New([][]byte{[]byte(log.Secret)})}
		run.Tail, _ = output.tails(run, status)
		run.StdoutTail = rapid.SampledFrom([]string{"", "ready"}).Draw(t, "stdout")
		if run.Tail == "" {
			t.Fatal("nothing was stored")
		}
		leaky.CheckSecret(t, "the journal", run.Tail)

		failure := health.Failure{Process: "web", Exit: crashExit, Output: run.ErrorMessage()}
		message := strings.Join(run.QuoteOutput(), "; ")
		leaky.Check(t, "the health summary", failure.Output)
		leaky.Check(t, "the one-line cause", failure.QuoteOutput())
		leaky.Check(t, "the final message", message)
		leaky.Check(t, "the reworded final message", health.Reword(message))
		leaky.Check(t, "the failure of an update", health.Reword("process web "+crashExit+health.OutputLabel+failure.Output))
	})
}

func TestOutputIsNotStoredWithoutItsSecrets(t *testing.T) {
	process := task.Process{Name: "web", Secrets: map[string]string{"PASSWORD": "password"}}
	launch := newLaunchedTask(task.Dir(t.TempDir()), task.Launch{Task: task.Task{Processes: []task.Process{process}}}, "")
	if _, ok := launch.failedOutput(task.RunID{Process: "web"}, 0); ok {
		t.Error("the output may be stored, although no shim has the values to mask")
	}
}
