package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/task"
)

func TestExitStatus(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("empty", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		args []string
		want int
	}{
		"version":            {[]string{"--version"}, exitOK},
		"no arguments":       {nil, exitUsage},
		"too many arguments": {[]string{"a", "b"}, exitUsage},
		"an unknown flag":    {[]string{"--nosuch"}, exitUsage},
		"no directory":       {[]string{"nosuch"}, exitUsage},
		"empty directory":    {[]string{"empty"}, exitUsage},
	} {
		if got := Main("test", c.args); got != c.want {
			t.Errorf("%s: exit status %d, want %d", name, got, c.want)
		}
	}
}

// All errors are reported together, and the other settings still apply.
func TestParseSettings(t *testing.T) {
	env := []string{"DEWAR_MAX_SNOOZE=72h", "DEWAR_PATH=/opt/bin", "DEWAR_ANNOUNCE_EARLY=1", "DEWAR_VERSION=12", "DEWAR_LOGGER_BACKUPS=few"}
	got, err := parseSettings([]string{
		"--path", "/bin", "--logger-mode=rotate", "--logger-size", "5MB", "--json", "/the/task", "--stop-timeout=soon",
		"--logger-destination", "floor", "--anounce-early", "--hostname", "h", "more", "--libexec",
	}, env)
	logger := task.DefaultLogger()
	logger.Mode, logger.Rotate.LogSize = task.LogRotate, 5<<20
	want := settings{dir: "/the/task", path: "/bin", hostname: "h", json: true, maxSnooze: task.Duration(72 * time.Hour)}
	want.defaults.Logger, want.announce.Early = logger, true
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(settings{}), cmpopts.IgnoreFields(announce.Config{}, "Log")); diff != "" {
		t.Errorf("- want, + got:\n%s", diff)
	}
	const wantErr = `invalid --stop-timeout "soon": expected a positive duration (example: 90s)
invalid --logger-destination "floor": expected one of [file console both none]
unknown flag --anounce-early; did you mean --announce-early?
unexpected argument "more"; usage: dewar-executor [flags] [TASK_DIR]
--libexec requires a value (DIR)
invalid DEWAR_LOGGER_BACKUPS "few": expected a non-negative integer`
	if err == nil || err.Error() != wantErr {
		t.Errorf("got errors\n%v\nwant\n%s", err, wantErr)
	}
}

// If the file is invalid, none of it is used. The settings that the previous
// supervisor read apply instead, or the defaults. Flags and the environment override
// the file.
func TestSettingsFile(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "executor.yaml")
	parse := func(text string, env ...string) (settings, error) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		s, err := parseSettings([]string{"--config", file, "--hostname", "flag", dir}, env)
		if err := saveSettings(task.Dir(dir), s.configText); err != nil {
			t.Fatal(err)
		}
		return s, err
	}
	const valid = "hostname: file\nlibexec: /file\npath: /file\nannounce-early: true\nnotify-command: /file\n"
	s, err := parse(valid, "DEWAR_LIBEXEC=/env", "DEWAR_HOSTNAM=x")
	if err != nil {
		t.Fatalf("valid file: %v", err)
	}
	if s.hostname != "flag" {
		t.Errorf(`hostname = %q, want "flag"`, s.hostname)
	}
	if s.libexec != "/env" {
		t.Errorf(`libexec = %q, want "/env"`, s.libexec)
	}
	if s.path != "/file" {
		t.Errorf(`path = %q, want "/file"`, s.path)
	}
	if !s.announce.Early {
		t.Error("announce.Early = false, want true")
	}
	if s.notify.Command != "/file" {
		t.Errorf(`notify.Command = %q, want "/file"`, s.notify.Command)
	}
	if len(s.envWarnings) != 1 {
		t.Errorf("envWarnings = %v, want one warning", s.envWarnings)
	}
	s, err = parse("path: /new\nstop-timout: 1s\n")
	if want := file + `:2: unknown setting "stop-timout"; did you mean stop-timeout?`; err == nil || err.Error() != want || s.path != "/file" || s.libexec != "/file" {
		t.Errorf("invalid file with saved settings: %+v, %v; want %s", s, err, want)
	}
	if s, err = parse("# nothing\n"); err != nil || s.path != "" {
		t.Errorf("empty file: %+v, %v", s, err)
	}
	if s, err = parse("path: /new\nstop-timeout: soon\n"); err == nil || s.path != "" {
		t.Errorf("invalid file without saved settings: %+v, %v", s, err)
	}
	if err := os.Chmod(file, 0o666); err != nil {
		t.Fatal(err)
	}
	s, err = parse(valid)
	if !errors.Is(err, config.ErrUntrusted) {
		t.Errorf("world-writable file: got error %v, want ErrUntrusted", err)
	}
	if s.path != "" {
		t.Errorf(`world-writable file: path = %q, want ""`, s.path)
	}
	if s.notify.Command != "" {
		t.Errorf(`world-writable file: notify.Command = %q, want ""`, s.notify.Command)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 {
		t.Errorf("%v is left behind, %v", entries, err)
	}
}

// The help fits on a terminal and names every option.
func TestUsage(t *testing.T) {
	output := usage()
	for line := range strings.Lines(output) {
		if utf8.RuneCountInString(line) > 121 {
			t.Errorf("too long: %s", line)
		}
	}
	for _, c := range sections() {
		for _, o := range c.options {
			if !strings.Contains(output, "--"+o.name) {
				t.Errorf("the help does not list --%s", o.name)
			}
		}
	}
}

func TestFindProgram(t *testing.T) {
	own, libexec := t.TempDir(), t.TempDir()
	write := func(dir string) string {
		t.Helper()
		path := filepath.Join(dir, "dewar-shim")
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	if want := write(own); findProgram("dewar-shim", own, "") != want {
		t.Errorf("findProgram() = %s, want %s", findProgram("dewar-shim", own, ""), want)
	}
	if want := filepath.Join(libexec, "dewar-shim"); findProgram("dewar-shim", own, libexec) != want {
		t.Errorf("findProgram() = %s, want %s, even though it does not exist", findProgram("dewar-shim", own, libexec), want)
	}
}
