package test

import (
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/wait"
)

// TestWhyNamesCause breaks a task in several ways. One command must name the cause in its
// first lines.
func TestWhyNamesCause(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := busy.Close(); err != nil {
			t.Error(err)
		}
	})
	_, port, err := net.SplitHostPort(busy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, process, cause string }{
		{"a crash loop that logs to stdout", "cmdline: echo the license has expired; exit 3, restart: always", `api exited with status 3 .*\n  stdout: +the license has expired`},
		{"a port in use", "argv: [" + programs.Path(t, "dewar-observer") + ", --listen, '127.0.0.1:" + port + "']", "port " + port + ` is in use by process \d+ \(test.test\)`},
		{"a missing file", "cmdline: cat conf/app.yaml", `/conf/app.yaml is missing: "conf" does not exist in `},
		{"out of memory", "cmdline: tail /dev/zero, resources: {ram: 32MB}", `api ran out of memory .*\(process limit 32.0 MB`},
		{"a full disk", "cmdline: echo data >/dev/full", "a disk was full; the one that contains .* free now.*dewar top --disk"},
		{"a failing check", "argv: [sleep, '1000'], check: {initial_interval: 0, timeout: 10s, shell: echo no connection to the store; exit 2}", "check api/.* no connection to the store"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newShell(t)
			if c.name == "out of memory" && !s.cgroups {
				t.Skip("needs: root, with a memory controller")
			}
			s.startAPI(c.process)
			out := ""
			defer func() { t.Log(out) }()
			wait.Until(t, "the cause in the first lines", func() bool {
				out = s.do("dewar why | head -n 3")
				return regexp.MustCompile(c.cause).MatchString(out)
			})
		})
	}
}

// For a process that hangs without a check it takes two commands: one saves the evidence, and
// one reads it.
func TestEvidenceOfHang(t *testing.T) {
	s := newShell(t)
	s.startAPI("cmdline: mkfifo orders; exec cat <>orders")
	wait.Until(t, "evidence that the process reads from orders", func() bool {
		return strings.Contains(s.do("dewar evidence broken api"), "saved evidence for api in ") &&
			regexp.MustCompile(`fd 0 -> .*/orders\n`).MatchString(s.do("cat tasks/*/runs/api/0/evidence/asked/procs.txt"))
	})
}

// startAPI starts a task with one process.
func (s *shell) startAPI(process string) {
	s.t.Helper()
	write(s.t, filepath.Join(s.dir, "broken.yaml"), "{name: broken, processes: [{name: api, "+process+"}]}")
	s.do("dewar run --detach broken.yaml")
}
