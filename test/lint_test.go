package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestLintChecksOnlyNewFiles(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	for _, tool := range []string{"git", "flake8", "mypy", "shellcheck"} {
		needs.Program(t, tool)
	}
	script, err := filepath.Abs("cmd/lint.sh")
	if err != nil {
		t.Fatal(err)
	}
	const setup = `
		git init -q
		printf 'import os\n' >old.py
		printf '#!/bin/sh\necho $1\n' >old.sh
		git add .
		git -c user.name=test -c user.email=test@example.com commit -q -m base`
	const untyped = `printf 'def f(x):\n    return x\n'`
	tests := []struct {
		name   string
		change string
		want   string // part of the finding; empty means success
	}{
		{"renamed files", "mkdir sub; git mv old.py old.sh sub", ""},
		{"untyped test", untyped + " >new_test.py", ""},
		{"untyped source", untyped + " >new.py; git add new.py", "new.py:1: error: Function is missing a type annotation"},
		{"unused import", `printf 'import sys\n' >new_test.py`, "F401"},
		{"script without an extension", `printf '#!/usr/bin/env bash\ncat $2\n' >new`, "SC2086"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cmd := exec.Command("sh", "-ec", setup+"\n"+tt.change+"\n"+`bash "$0" HEAD`, script)
			cmd.Dir = t.TempDir()
			cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
			out, err := cmd.CombinedOutput()
			if (err == nil) != (tt.want == "") || !strings.Contains(string(out), tt.want) {
				t.Errorf("got error %v and output %q, want %q", err, out, tt.want)
			}
		})
	}
}
