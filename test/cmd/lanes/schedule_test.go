package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestAloneLaneWaitsForTheOthers(t *testing.T) {
	dir := t.TempDir()
	shell := func(script string) []string { return []string{"sh", "-c", script} }
	lanes := []*lane{
		{name: "alone", tree: dir, alone: true, guestArgv: shell("echo alone >>order")},
		{name: "primary", tree: dir, guestArgv: shell("echo other >>order")},
		{name: "secondary", tree: dir, secondary: true, guestArgv: shell("sleep 0.2; echo other >>order")},
	}
	if _, err := runLanes(io.Discard, lanes, options{noRetry: true}); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(dir, "order"))
	if want := "other\nother\nalone\n"; err != nil || string(got) != want {
		t.Errorf("the lanes finished in the order %q, %v; want %q", got, err, want)
	}
}
