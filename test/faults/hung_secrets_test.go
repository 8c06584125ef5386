package faults

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The file system of the secrets hangs after a server has started. Its check still notices when it
// breaks, its exit is still recorded, and the output of both is masked.
func TestHungSecrets(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	const password = "plum-kettle-4471"
	for _, kind := range []string{"http", "shell"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			secrets := t.TempDir()
			f.env = append(f.env, "DEWAR_SECRETS="+secrets)
			role := filepath.Join(secrets, "root")
			if err := errors.Join(os.Mkdir(role, 0o700), os.WriteFile(filepath.Join(role, "password"), []byte(password), 0o600)); err != nil {
				t.Fatal(err)
			}
			var isBroken atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if isBroken.Load() {
					w.WriteHeader(http.StatusInternalServerError)
				}
				fmt.Fprint(w, "login with "+password)
			}))
			t.Cleanup(server.Close)
			files := t.TempDir()
			check := object{"role": "readiness", "interval": "100ms", "timeout": "10s"}
			check[kind] = `echo "login with $PASSWORD"; test ! -e ` + files + "/broken"
			if kind == "http" {
				check[kind] = object{"port": server.Listener.Addr().(*net.TCPAddr).Port, "path": "/"}
			}
			cmdline := `echo "using $PASSWORD"; for i in $(seq 3000); do test -e ` + files + "/quit && break; sleep 0.1; done; exit 1"
			process := object{"cmdline": cmdline, "max_failures": 1, "secrets": object{"PASSWORD": "password"}, "check": check}
			t.Cleanup(func() { f.dewar("kill", "--now", "web") })
			f.check(0, nil, "run", "-d", "--isolation", "none", "--task-id", "web", f.writeTask(singleProcess(process)))
			awaitJournal := func(text string) {
				wait.Until(t, text+" in the journal", func() bool {
					_, journal := f.dewar("read", "web")
					if strings.Contains(journal, password) {
						t.Fatalf("the journal has the password:\n%s", journal)
					}
					return strings.Contains(journal, text)
				})
			}
			awaitJournal(`"outcome":"ok"`)

			hung := unkillable.Mount(t)
			if err := unix.Mount(hung.Dir, role, "", unix.MS_BIND, ""); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				hung.Close(t)
				if err := unix.Unmount(role, unix.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
			create := func(name string) {
				if err := os.WriteFile(filepath.Join(files, name), nil, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			isBroken.Store(true)
			create("broken")
			awaitJournal("login with xxxxx")
			create("quit")
			awaitJournal("using xxxxx")
		})
	}
}
