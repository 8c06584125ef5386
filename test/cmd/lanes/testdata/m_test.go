package m

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func TestRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs: root")
	}
}

// needs stands for package needs, which this module cannot import.
var needs = struct{ User func(*testing.T) }{func(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("needs: an ordinary user")
	}
}}

func TestUser(t *testing.T) {
	needs.User(t)
	for _, dir := range []string{os.Getenv("HOME"), os.TempDir(), os.Getenv("XDG_RUNTIME_DIR"), os.Getenv("XDG_STATE_HOME")} {
		if err := os.WriteFile(filepath.Join(dir, "probe"), nil, 0o600); err != nil {
			t.Error(err)
		}
	}
	for _, path := range []string{os.Args[0], "m_test.go"} {
		if _, err := os.ReadFile(path); err != nil {
			t.Error(err)
		}
	}
}

func TestNowhere(t *testing.T) { t.Skip("needs: a unicorn") }

func TestFails(t *testing.T) { t.Error("broken") }

func isFirstRun() bool { return os.Mkdir("has-run", 0o755) == nil }

func TestFlaky(t *testing.T) {
	t.Run("sub", func(t *testing.T) {
		if isFirstRun() {
			t.Error("unlucky")
		}
	})
}

func TestPanics(t *testing.T) {
	if isFirstRun() {
		panic("unlucky")
	}
}

func TestHangs(t *testing.T) {
	if isFirstRun() {
		time.Sleep(time.Hour)
	}
}

func TestLogsPanicOfChild(t *testing.T) {
	if isFirstRun() {
		t.Error("stderr of the child:\npanic: unlucky")
	}
}

var counter int

func TestRaces(t *testing.T) {
	if !isFirstRun() {
		return
	}
	done := make(chan struct{})
	go func() {
		counter++
		close(done)
	}()
	time.Sleep(10 * time.Millisecond)
	counter++
	<-done
}

func TestIgnoresRaceInChild(t *testing.T) {
	_ = exec.Command(os.Args[0], "-test.run=^TestRaces$").Run()
}
