package needs

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// fakeTB records a skip or failure, and stops the goroutine as a real test does.
type fakeTB struct {
	testing.TB
	skipped, failed string
}

func (f *fakeTB) Helper() {}
func (f *fakeTB) Skip(args ...any) {
	f.skipped = fmt.Sprint(args...)
	runtime.Goexit()
}
func (f *fakeTB) Fatalf(format string, args ...any) {
	f.failed = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func runWithFakeTB(need func(testing.TB)) *fakeTB {
	p := &fakeTB{}
	done := make(chan struct{})
	go func() {
		defer close(done)
		need(p)
	}()
	<-done
	return p
}

func TestRootAndUserAreExclusive(t *testing.T) {
	root, user := runWithFakeTB(Root), runWithFakeTB(User)
	if os.Geteuid() == 0 {
		if root.skipped != "" || user.skipped != ReasonUser {
			t.Fatalf("as root: Root skipped %q, User skipped %q", root.skipped, user.skipped)
		}
		return
	}
	if root.skipped != ReasonRoot || user.skipped != "" {
		t.Fatalf("as a user: Root skipped %q, User skipped %q", root.skipped, user.skipped)
	}
}

func TestProgram(t *testing.T) {
	dir := t.TempDir()
	installed := filepath.Join(dir, "there")
	if err := os.WriteFile(installed, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	t.Setenv("DEWAR_TEST_STRICT", "")
	if got := Program(t, "dewar-not-there", "there"); got != installed {
		t.Fatalf("Program = %q, want %q", got, installed)
	}
	missing := func(tb testing.TB) { Program(tb, "dewar-not-there") }
	if p := runWithFakeTB(missing); p.skipped != "needs: an installed dewar-not-there" || p.failed != "" {
		t.Fatalf("missing program: skipped %q, failed %q", p.skipped, p.failed)
	}
	t.Setenv("DEWAR_TEST_STRICT", "1")
	if p := runWithFakeTB(missing); p.skipped != "" || p.failed == "" {
		t.Fatalf("missing program, strict: skipped %q, failed %q", p.skipped, p.failed)
	}
}
