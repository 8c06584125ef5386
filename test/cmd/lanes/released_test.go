package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/released"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestReleasedLaneRequiresEverySuite(t *testing.T) {
	needs.Time(t)
	release := programs.LastRelease()
	source := release.Source(t)
	p := &planner{tree: release.Source(t)}
	if err := os.WriteFile(filepath.Join(p.tree, released.DifferencesFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := p.releasedLanesIn(source, release); err != nil {
		t.Fatalf("with all suites: %v", err)
	}
	tests := []struct{ root, dir, want string }{
		{source, "test/faults", "release " + release.String() + ": no tests in test/faults"},
		{source, "test/chaos", "release " + release.String() + ": no tests in test/chaos"},
		{p.tree, "test/hosts", "work tree: no tests in test/hosts"},
	}
	for _, tt := range tests {
		dir := filepath.Join(tt.root, tt.dir)
		if err := os.Rename(dir, dir+"-moved"); err != nil {
			t.Fatal(err)
		}
		_, err := p.releasedLanesIn(source, release)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("got error %v, want %q", err, tt.want)
		}
		if err := os.Rename(dir+"-moved", dir); err != nil {
			t.Fatal(err)
		}
	}
}
