// Pages writes the files of a package that are generated from its programs: man pages,
// completions for shells, and the files of /etc/dewar.
//
//	go run ./packaging/pages -out DIR [-bin DIR]
//
//	DIR/man/man1/dewar.1, dewar-run.1, …   DIR/man/man8/dewar-observer.8, …
//	DIR/man/man5/dewar-file.5, dewar-executor.yaml.5, …
//	DIR/bash/dewar, …   DIR/zsh/_dewar, …   DIR/fish/dewar.fish, …
//	DIR/etc/observer.yaml, executor.yaml, scheduler.yaml
//
// The programs describe themselves (program/config/manual); without -bin they are built first.
// The date of the pages is SOURCE_DATE_EPOCH, if that is set.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/program/config/manual"
)

// program is a documented program.
type program struct {
	name           string
	section        string // of the manual
	manualArg      string // the argument that prints its description
	hasCompletions bool   // it has commands, which shells can complete
	settingsFile   string // its file in /etc/dewar
}

var documented = []program{
	{name: "dewar", section: "1", manualArg: "manual", hasCompletions: true},
	{name: "dewar-observer", section: "8", manualArg: "manual", hasCompletions: true, settingsFile: "observer.yaml"},
	{name: "dewar-scheduler", section: "8", manualArg: "manual", hasCompletions: true, settingsFile: "scheduler.yaml"},
	{name: "dewar-local", section: "8", manualArg: "manual", hasCompletions: true}, // dewar-local(1) is the page of "dewar local"
	{name: "dewar-executor", section: "8", manualArg: "--manual", settingsFile: "executor.yaml"},
}

func main() {
	out := flag.String("out", "", "`directory` to write to")
	bin := flag.String("bin", "", "`directory` of the programs; if empty, they are built first")
	flag.Parse()
	if err := run(*out, *bin); err != nil {
		fmt.Fprintln(os.Stderr, "pages:", err)
		os.Exit(1)
	}
}

func run(out, bin string) error {
	if out == "" {
		return errors.New("-out DIR is required")
	}
	if bin == "" {
		var err error
		if bin, err = os.MkdirTemp("", "pages"); err != nil {
			return err
		}
		defer os.RemoveAll(bin)
		build := exec.Command("go", "build", "-o", bin+"/", "./cmd/dewar", "./cmd/dewar-observer", "./cmd/dewar-scheduler", "./cmd/dewar-local", "./cmd/dewar-executor")
		build.Stderr = os.Stderr
		if err := build.Run(); err != nil {
			return fmt.Errorf("build the programs: %w", err)
		}
	}
	date, err := pageDate()
	if err != nil {
		return err
	}
	for _, p := range documented {
		if err := p.generate(out, bin, date); err != nil {
			return fmt.Errorf("pages of %s: %w", p.name, err)
		}
	}
	fields, err := readFieldReference(".")
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(out, "man/man5/dewar-file.5"), taskFilePage(fields, date))
}

func pageDate() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		return time.Now().UTC(), nil
	}
	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("read SOURCE_DATE_EPOCH: %w", err)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

// generate generates all files of one program.
func (p program) generate(out, bin string, date time.Time) error {
	c, err := p.readManual(bin)
	if err != nil {
		return err
	}
	files := make(map[string]string)
	if err := p.writeManPages(c, filepath.Join(out, "man/man"+p.section), date); err != nil {
		return err
	}
	if p.settingsFile != "" {
		files["man/man5/"+p.name+".yaml.5"] = p.settingsPage(c, date)
		files["etc/"+p.settingsFile] = defaultSettingsFile(p.name, c)
	}
	if p.hasCompletions {
		for shell, file := range map[string]string{"bash": p.name, "zsh": "_" + p.name, "fish": p.name + ".fish"} {
			text, err := exec.Command(filepath.Join(bin, p.name), "completion", shell).Output()
			if err != nil {
				return fmt.Errorf("completion for %s: %w", shell, err)
			}
			files[shell+"/"+file] = string(text)
		}
	}
	for name, text := range files {
		if err := writeFile(filepath.Join(out, name), text); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(path, text string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
}

func (p program) readManual(bin string) (c manual.Command, err error) {
	text, err := exec.Command(filepath.Join(bin, p.name), strings.Fields(p.manualArg)...).Output()
	if err != nil {
		return c, fmt.Errorf("run the manual command: %w", err)
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("parse the output of the manual command: %w", err)
	}
	return c, nil
}
