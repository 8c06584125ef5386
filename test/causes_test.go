package test

import (
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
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
		{"a missing file", "cmdline: cat conf/app.yaml", `stderr: +cat: conf/app.yaml: No such file`},
		{"out of memory", "cmdline: " + load.MemoryHog + ", resources: {ram: 32MB}", `api ran out of memory .*\(process limit 32.0 MB`},
		{"a full disk", "cmdline: echo data >/dev/full", "stderr: .*No space left on device"},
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

// The error names only a relative path, and the disk is not one of the task's.
func TestWhyNamesFullDiskElsewhere(t *testing.T) {
	needs.Root(t)
	s := newShell(t)
	data := t.TempDir()
	if err := syscall.Mount("data", data, "tmpfs", 0, "size=8m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(data, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	s.startAPI("cmdline: ln -s " + filepath.Dir(data) + " disks; cd disks/" + filepath.Base(data) + "; head -c 6M /dev/zero >table; head -c 4M /dev/zero >wal; rm wal; exit 1")
	wait.Until(t, "the full file system", func() bool {
		return strings.Contains(s.do("dewar why"), "uses the disk at "+data+" (2.0 MB of 8.0 MB free)")
	})

	silent := newShell(t)
	silent.startAPI("cmdline: cd " + data + "; head -c 4M /dev/zero >wal 2>/dev/null")
	wait.Until(t, "the full file system without an error that mentions space", func() bool {
		return strings.Contains(silent.do("dewar why"), "uses the disk at "+data+" (0 B of 8.0 MB free)")
	})

	// This task uses only another disk, which is mounted inside the full one and detached with it.
	inner := filepath.Join(data, "inner")
	s.do("mkdir " + inner)
	if err := syscall.Mount("inner", inner, "tmpfs", 0, "size=8m"); err != nil {
		t.Fatal(err)
	}
	unrelated := newShell(t)
	unrelated.startAPI("cmdline: cd " + inner + "; echo data >/dev/full")
	wait.Until(t, "the error", func() bool { return strings.Contains(unrelated.do("dewar why"), "No space left") })
	if out := unrelated.do("dewar why"); strings.Contains(out, data) {
		t.Errorf("the full file system is blamed:\n%s", out)
	}

	survivor := newShell(t)
	survivor.startAPI("cmdline: for i in 1 2 3; do echo row >" + data + "/rows; done; exec sleep 1000")
	wait.Until(t, "a warning about a task that keeps running", func() bool {
		return strings.Contains(survivor.do("dewar why 2>&1"), "uses the disk at "+data)
	})
}

func TestWhyWarnsAboutTaskThatIsNotFailing(t *testing.T) {
	for _, c := range []struct{ name, process, warning string }{
		{"throttled", "cmdline: timeout 120 sh -c 'while true; do true; done', resources: {cpu_hard: 0.02}", "api has been throttled in"},
		{"child killed", "cmdline: " + load.MemoryHog + "; exec sleep 1000, resources: {ram: 32MB}", "a child process of api was killed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newShell(t)
			if !s.cgroups {
				t.Skip("needs: root, with a memory controller")
			}
			s.startAPI(c.process)
			wait.Until(t, "the warning", func() bool {
				return strings.Contains(s.do("dewar why 2>&1"), c.warning) && strings.Contains(s.do("dewar why broken"), c.warning)
			})
		})
	}
}

func TestKilledWorkerInStatusAndMetrics(t *testing.T) {
	s := newShell(t)
	if !s.cgroups {
		t.Skip("needs: root, with a memory controller")
	}
	s.startAPI("cmdline: until test -e leak; do sleep 0.1; done; " + load.MemoryHog + "; exec sleep 1000, resources: {ram: 32MB}")
	await := func(command, pattern string) {
		t.Helper()
		wait.Until(t, pattern+" from "+command, func() bool { return regexp.MustCompile(pattern).MatchString(s.do(command)) })
	}
	await("dewar metrics broken", `dewar_oom_kills_total\{.*process="api"\} 0\n`)
	s.do("(cd tasks/*/sandbox && touch leak)")
	const note = `a child process of api was killed \S+ ago: out of memory`
	await("dewar status", note)
	await("dewar status broken", note)
	await("dewar metrics broken", `dewar_oom_kills_total\{.*process="api"\} 1\n`)
	s.do("dewar restart broken api")
	await("dewar metrics broken", `dewar_oom_kills_total\{.*process="api"\} 2\n`)
}

func TestWhyLeadsToCapture(t *testing.T) {
	needs.FullCheck(t)
	s := newShell(t)
	s.startAPI("argv: [sleep, '1000'], restart: always, check: {initial_interval: 0, timeout: 10s, shell: exit 1, capture: echo deadlock found}")
	command := regexp.MustCompile(`run "less .*?(/runs/\S+)"`)
	wait.Until(t, "a command that prints the capture", func() bool {
		match := command.FindStringSubmatch(s.do("dewar why broken"))
		return match != nil && strings.Contains(s.do("cat tasks/*"+match[1]+" || true"), "deadlock found")
	})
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
