package agent_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/test/support/wait"
)

func (fx *fixture) hasExecutorDir(executor string) bool {
	_, err := os.Stat(filepath.Join(fx.config.WorkDir, "slaves/S0/frameworks/F0/executors", executor))
	return err == nil
}

func TestOnlyExitedSandboxesAreCollected(t *testing.T) {
	w := start(t, agent.Config{GCDelay: 20 * time.Millisecond})
	volume := t.TempDir()
	w.launch("a", "exec sleep 1000")
	w.launch("b", "ln -s "+volume+" data; touch data/file")
	next[link.ExecutorExited](w)
	w.update(mesos.TASK_FAILED)
	wait.Until(t, "the sandbox to be removed", func() bool { return !w.hasExecutorDir("x-b") })
	if !w.hasExecutorDir("x-a") {
		t.Error("the sandbox of a running container was removed")
	}
	if _, err := os.Stat(filepath.Join(volume, "file")); err != nil {
		t.Errorf("the linked directory lost its file: %v", err)
	}
}

func TestSandboxesAreKeptForOneWeek(t *testing.T) {
	workDir := t.TempDir()
	for executor, days := range map[string]int{"a": 6, "b": 8} {
		dir := filepath.Join(workDir, "slaves/S0/frameworks/F0/executors", executor, "runs/c")
		exited := time.Now().AddDate(0, 0, -days)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chtimes(dir, exited, exited)); err != nil {
			t.Fatal(err)
		}
	}
	w := start(t, agent.Config{WorkDir: workDir})
	wait.Until(t, "the older sandbox to be removed", func() bool { return !w.hasExecutorDir("b") })
	if !w.hasExecutorDir("a") {
		t.Error("a sandbox was removed after six days")
	}
}
