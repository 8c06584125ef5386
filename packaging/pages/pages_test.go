package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/program/config/manual"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// The files of /etc/dewar contain every option of their program with its default, and
// the program accepts them, also with all options enabled.
func TestSettings(t *testing.T) {
	quickArgs := map[string][]string{ // arguments that make the program exit quickly
		"observer.yaml": {"metrics", "--root", t.TempDir()}, "executor.yaml": {"--can-take", "/nowhere"}, "scheduler.yaml": nil,
	}
	directories := map[string]string{
		"observer.yaml":  "agent/etc/dewar",
		"executor.yaml":  "agent/etc/dewar",
		"scheduler.yaml": "scheduler/usr/share/dewar", // the template for /etc/dewar
	}
	for _, p := range documented {
		if p.settingsFile == "" {
			continue
		}
		t.Run(p.settingsFile, func(t *testing.T) {
			c, err := p.readManual(programs.Dir(t))
			if err != nil {
				t.Fatal(err)
			}
			want := defaultSettingsFile(p.name, c)
			path := filepath.Join("../files", directories[p.settingsFile], p.settingsFile)
			if *transcript.Rewrite {
				if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			got, err := os.ReadFile(path)
			if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
				t.Errorf("%s is out of date; run with -rewrite (error: %v; -want +got):\n%s", path, err, diff)
			}
			enabled := filepath.Join(t.TempDir(), "said.yaml")
			if err := os.WriteFile(enabled, regexp.MustCompile(`(?m)^#([a-z-]+: )`).ReplaceAll(got, []byte("$1")), 0o644); err != nil {
				t.Fatal(err)
			}
			out, _ := exec.Command(programs.Path(t, p.name), append(quickArgs[p.settingsFile], "--config", enabled)...).CombinedOutput() // other settings may be missing
			if strings.Contains(string(out), enabled) {
				t.Errorf("%s rejects its own defaults: %s", p.name, out)
			}
		})
	}
}

// Otherwise the packages of a commit from the end of a month would depend on the builder's time zone.
func TestPagesHaveGivenDate(t *testing.T) {
	p := program{name: "shop", section: "1"}
	dir := t.TempDir()
	date := time.Date(2020, time.December, 31, 23, 0, 0, 0, time.UTC)
	if err := p.writeManPages(manual.Command{Name: p.name}, dir, date); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "shop.1"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), `"Dec 2020"`) {
		t.Errorf("the page is not dated Dec 2020:\n%s", page)
	}
}

// man reports no problems with the pages.
func TestPages(t *testing.T) {
	man := needs.Program(t, "man")
	document, err := readFieldReference("../..")
	if err != nil {
		t.Fatal(err)
	}
	fields := taskFilePage(document, time.Now())
	if got, want := strings.Count(fields, "\n\\fB"), strings.Count(document, "\n- `"); got < want || want < 100 {
		t.Errorf("dewar-file(5) has %d fields, but the reference has %d", got, want)
	}
	for _, p := range documented {
		c, err := p.readManual(programs.Dir(t))
		if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		if err := p.writeManPages(c, dir, time.Now()); err != nil {
			t.Fatal(err)
		}
		files, err := filepath.Glob(filepath.Join(dir, p.name+"*."+p.section))
		if err != nil || len(files) < 1+len(c.Commands) {
			t.Errorf("%s has %d pages, %v", p.name, len(files), err)
		}
		source := fields + p.settingsPage(c, time.Now())
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source += string(text)
		}
		cmd := exec.Command(man, "--warnings", "-E", "UTF-8", "-l", "-Tutf8", "-Z", "-")
		cmd.Env = append(os.Environ(), "MANWIDTH=80", "LC_ALL=C.UTF-8")
		cmd.Stdin = strings.NewReader(source)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if n := strings.Count(string(out), "SYNOPSIS"); err != nil || stderr.Len() > 0 || n != len(files)+2 {
			t.Errorf("%s: man returned %v and rendered %d of %d pages: %s", p.name, err, n, len(files)+2, stderr.String())
		}
	}
}
