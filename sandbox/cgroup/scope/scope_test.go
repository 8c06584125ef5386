package scope

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
)

const enterEnv = "DEWAR_TEST_ENTER"

// The test binary enters the scope in a child process, because a test that did so itself would
// leave its own cgroup permanently.
func TestMain(m *testing.M) {
	if name := os.Getenv(enterEnv); name != "" {
		if err := enterScope(name); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// enterScope enters a scope and creates a task's cgroups there.
func enterScope(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := Enter(ctx, name, "a test of Dewar", cgroup.Weights{}); err != nil {
		return err
	}
	if err := Enter(ctx, name, "a test of Dewar", cgroup.Weights{}); err == nil {
		return errors.New("a scope name that is in use was accepted")
	}
	h, err := cgroup.Detect()
	if err != nil {
		return err
	}
	fmt.Printf("%+v\n", h)
	others, err := h.ForeignProcs(os.Getpid())
	if err != nil || len(others) > 0 {
		return fmt.Errorf("foreign processes in the scope: %v, %w", others, err)
	}
	place, err := h.Locate(name)
	if err != nil {
		return err
	}
	tree := cgroup.Open(place)
	if err := tree.Create(os.Getpid()); err != nil {
		return err
	}
	g := tree.Process("web")
	if err := g.Create(); err != nil {
		return err
	}
	if _, err := g.Limit(cgroup.Limits{RAM: 64 << 20, Pids: 20}); err != nil {
		return err
	}
	return nil
}

func TestSystemdEnter(t *testing.T) {
	needs.Systemd(t)
	name := "dewar-test-" + strconv.Itoa(os.Getpid())
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), enterEnv+"="+name)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(out), name+".scope") {
		t.Error("the child did not enter its scope")
	}
}

func TestWithoutSystemd(t *testing.T) {
	if _, err := os.Lstat("/run/systemd/system"); err == nil {
		t.Skip(needs.Prefix + "a host without systemd")
	}
	if err := Enter(t.Context(), "x", "y", cgroup.Weights{}); !errors.Is(err, ErrNoSystemd) {
		t.Error(err)
	}
}
