package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestStrictUmask(t *testing.T) {
	needs.Root(t)
	for _, umask := range []int{0o027, 0o077} {
		t.Run(fmt.Sprintf("%03o", umask), func(t *testing.T) {
			h := newHost(t)
			unix.Umask(umask)
			h.dewar(0, "run", "--user", "nobody", h.write("task.yaml", `
name: main
files: [{path: conf/app.ini, content: x}]
storage: [{name: data, size: 1MB}]
processes: [{name: main, cmdline: 'mktemp && cat $HOME/conf/app.ini && touch $DEWAR_STORAGE_DATA/file'}]
`))
			h.startCluster()
			h.runJob("nobody", "mktemp")
		})
	}
}

func TestExistingDirectoryKeepsItsMode(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	parent := filepath.Dir(h.root)
	h.must(os.Mkdir(parent, 0o750))
	h.dewar(0, "simplerun", "--", "true")
	info, err := os.Stat(parent)
	h.must(err)
	if mode := info.Mode().Perm(); mode != 0o750 {
		t.Errorf("the mode of %s has changed to %o", parent, mode)
	}
}

func TestDoctorNamesHardenedSettings(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.privateMounts()
	h.must(os.MkdirAll(h.root, 0o755))
	h.mount("none", h.root, "tmpfs", 0)
	if _, out := h.try("doctor"); strings.Contains(out, h.root+" is mounted") || strings.Contains(out, "o+x "+h.dir) {
		t.Errorf("a usable task root is reported:\n%s", out)
	}
	h.mount("none", h.root, "tmpfs", unix.MS_NOEXEC)
	h.must(os.Chmod(h.dir, 0o750))
	_, out := h.try("doctor")
	h.wantText(strings.Join(strings.Fields(out), " "), h.root+" is mounted with noexec", "remount it with exec", "chmod o+x "+h.dir)
}

func TestLocalClusterAvoidsNoexec(t *testing.T) {
	needs.Root(t)
	needs.File(t, "/var/tmp")
	if os.Getenv("TMPDIR") != "" {
		t.Skip(needs.Prefix + "no TMPDIR")
	}
	for noexec, want := range map[string]string{"/tmp": "/var/tmp", "/var/tmp": "/tmp"} {
		t.Run(noexec, func(t *testing.T) {
			h := newHost(t)
			h.privateMounts()
			h.mount("none", want, "tmpfs", 0)
			h.mount("none", noexec, "tmpfs", unix.MS_NOEXEC)
			if got := localctl.TempRoot(); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestIPv6DisabledAtBoot(t *testing.T) {
	h := newHost(t)
	h.failCalls(unix.EAFNOSUPPORT,
		loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_SOCKET, Jf: 3},
		loadFirstArgument, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.AF_INET6, Jf: 1})
	h.dewar(1, "run", "--task-id", "web", h.write("task.yaml", `processes:
  - name: main
    cmdline: "exec sleep 300 # {{ports.http}}"
    check: {tcp: {port: http}, interval: 1s, initial_interval: 1s, max_consecutive_failures: 1}
`))
	h.wantText(h.dewar(0, "why", "web"), "no server is listening")
}
