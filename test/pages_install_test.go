package test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
)

// checkoutPages are those that a reader of the README follows without leaving the checkout.
var checkoutPages = []string{"README.md", "deploy-to-one-host.md"}

// newPageShell returns a shell that has followed Install as far as the reader of a page has.
func newPageShell(t *testing.T, path string) *shell {
	user := testUser
	if strings.Contains(text(t, path), "\n<!-- not as root -->\n") {
		user = ordinaryUser()
	}
	s := newEmptyShell(t, user)
	checkout := s.enterCheckout()
	if slices.Contains(checkoutPages, pageName(path)) {
		s.dir = checkout
	} else {
		s.getSamples(checkout)
	}
	return s
}

// enterCheckout creates a checkout below the shell's directory, runs the first commands of Install
// in it, and returns its path. The checkout has only the examples and what make would build.
func (s *shell) enterCheckout() string {
	s.t.Helper()
	checkout := filepath.Join(s.dir, "checkout")
	if err := os.CopyFS(filepath.Join(checkout, "examples"), os.DirFS("../examples")); err != nil {
		s.t.Fatal(err)
	}
	s.user.own(s.t, checkout)
	s.runLine("cd " + checkout)
	for _, command := range s.installCommands("# Install Dewar") {
		if command == "make" { // make readme runs the real one
			command = "ln -s " + programs.Dir(s.t) + " bin"
		}
		s.runLine(command)
	}
	s.runLine(`[ "$(command -v dewar)" = "$PWD/bin/dewar" ]`)
	return checkout
}

// getSamples creates and enters the tutorial directory as Install describes, with the shell's
// directory in place of the home directory. source is a checkout, or the package's documentation.
func (s *shell) getSamples(source string) {
	s.t.Helper()
	s.runLine("cd " + source)
	for _, command := range s.installCommands("## Get the sample server") {
		s.runLine(strings.ReplaceAll(command, "~/", s.dir+"/"))
	}
	s.dir = strings.TrimSpace(s.runLine("pwd"))
}

// installCommands returns the lines of the first sh block after a heading of Install.
func (s *shell) installCommands(heading string) []string {
	s.t.Helper()
	_, section, _ := strings.Cut(text(s.t, "../docs/start/install.md"), heading+"\n")
	lines := strings.Split(shBlock.FindString(section), "\n")
	if len(lines) < 3 {
		s.t.Fatalf("Install has no commands under %q", heading)
	}
	return lines[1 : len(lines)-1] // without the fences
}
