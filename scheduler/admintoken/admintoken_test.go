package admintoken

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

const nobody = 65534

func mustEnsure(t *testing.T, dir string) string {
	t.Helper()
	token, err := Ensure(dir)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// listen listens on an address until the test ends.
func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func portOf(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }

func TestEnsureKeepsOnlyAPrivateToken(t *testing.T) {
	for name, test := range map[string]struct {
		change func(path string) error
		kept   bool
	}{
		"unchanged":         {func(string) error { return nil }, true},
		"read-only":         {func(path string) error { return os.Chmod(path, 0o400) }, true},
		"deleted":           {os.Remove, false},
		"empty":             {func(path string) error { return os.Truncate(path, 0) }, false},
		"truncated":         {func(path string) error { return os.Truncate(path, 7) }, false},
		"readable by group": {func(path string) error { return os.Chmod(path, 0o640) }, false},
		"a link": {func(path string) error {
			return errors.Join(os.Rename(path, path+".old"), os.Symlink(path+".old", path))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			first := mustEnsure(t, dir)
			if err := test.change(Path(dir)); err != nil {
				t.Fatal(err)
			}
			second := mustEnsure(t, dir)
			if kept := first == second; kept != test.kept {
				t.Errorf("the token was kept: %v, want %v", kept, test.kept)
			}
			if text, err := os.ReadFile(Path(dir)); string(text) != second+"\n" {
				t.Errorf("the file contains %q (error: %v), want the token %q", text, err, second)
			}
			if info, err := os.Lstat(Path(dir)); err != nil || info.Mode()&^0o600 != 0 {
				t.Errorf("the file is not private: %v (error: %v)", info, err)
			}
		})
	}
}

func TestEnsureReplacesAnotherUsersToken(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	planted := mustEnsure(t, dir)
	if err := os.Chown(Path(dir), nobody, nobody); err != nil {
		t.Fatal(err)
	}
	if mustEnsure(t, dir) == planted {
		t.Error("Ensure accepted a token that another user knows")
	}
}

func TestFindRequiresAListenerOnLoopback(t *testing.T) {
	dir := t.TempDir()
	token := mustEnsure(t, dir)
	l := listen(t, "127.0.0.1:0")
	for host, want := range map[string]string{"127.0.0.1": token, "localhost": token, "127.0.0.2": "", "192.0.2.1": "", "s1": ""} {
		if got := Find(dir, fmt.Sprint(host, ":", portOf(l))); got != want {
			t.Errorf("the token for %s is %q, want %q", host, got, want)
		}
	}
	l.Close()
	if got := Find(dir, l.Addr().String()); got != "" {
		t.Errorf("the token for a closed port is %q, want none", got)
	}
}

// listenAsNobody is like listen for a socket of another user.
func listenAsNobody(t *testing.T, address string) net.Listener {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := unix.Setfsuid(nobody); err != nil {
		t.Fatal(err)
	}
	defer unix.Setfsuid(0)
	return listen(t, address)
}

func TestFindRequiresTheOwnersListener(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	token := mustEnsure(t, dir)
	address := listenAsNobody(t, "127.0.0.1:0").Addr().String()
	if got := Find(dir, address); got != "" {
		t.Errorf("another user's listener gets the token %q", got)
	}
	if err := os.Chown(Path(dir), nobody, nobody); err != nil {
		t.Fatal(err)
	}
	if got := Find(dir, address); got != token {
		t.Errorf("the owner's listener gets the token %q, want %q", got, token)
	}
}
