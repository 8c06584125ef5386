package network

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func writeScript(t *testing.T, script string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pasta")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// AppArmor judges the target of a symbolic link, so pasta must find a regular file.
func TestPastaGetsRegularResolvConf(t *testing.T) {
	needs.Root(t)
	const conf = "# 100%\nnameserver 127.0.0.53\n"
	cmd := pastaCommand(writeScript(t, "test ! -L /etc/resolv.conf && cat /etc/resolv.conf >&2"), options{resolver: resolver{conf: conf, symlink: true}})
	cmd.Stdin = strings.NewReader("\n")
	cmd.ExtraFiles = []*os.File{os.Stdin, os.Stdout}
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != conf {
		t.Errorf("pasta read %q, %v; want %q", out, err, conf)
	}
}

func TestLoopbackWarning(t *testing.T) {
	const cutOffHelp = `echo --tcp-ports; [ "$1" = --help ] || [ "$*" = "--host-lo-to-ns-lo --version" ]` // as in Debian 13
	for usage, want := range map[string]bool{"echo --tcp-ports >&2; exit 1": true, "echo --tcp-ports --host-lo-to-ns-lo": false, cutOffHelp: false} {
		if got := LoopbackWarning(t.Context(), writeScript(t, usage)); (got != "") != want {
			t.Errorf("LoopbackWarning with %q = %q, want a warning: %t", usage, got, want)
		}
	}
}
