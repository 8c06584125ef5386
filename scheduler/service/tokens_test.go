package service

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/client"
)

func TestParseTokens(t *testing.T) {
	sum := "sha256:" + strings.Repeat("0f", 32)
	for text, wantErr := range map[string]string{
		"alice admin " + sum + " # a comment\n\n# another": "",
		"alice admin":                             "line 1: expected NAME ROLE sha256:HEX, but found 2 fields",
		"\nalice boss " + sum:                     `line 2: invalid role "boss"`,
		"alice nobody " + sum:                     "invalid role",
		"alice read " + sum[:20]:                  "invalid token hash for alice",
		"alice read " + sum + "00":                "invalid token hash for alice",
		"alice read " + sum + "\nbob read " + sum: "line 2: bob has the same token as alice",
	} {
		if err := errors.Join(parseTokens([]byte(text)).invalid...); (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%q: %v, want %q", text, err, wantErr)
		}
	}
}

func TestTokenFileAsEditorsSaveIt(t *testing.T) {
	first, firstLine := client.NewToken("alice", "admin")
	second, secondLine := client.NewToken("bob", "read")
	lines := []string{firstLine + " # on call", secondLine, ""}
	var utf16 []byte
	for _, b := range []byte(strings.Join(lines, "\r\n")) {
		utf16 = append(utf16, b, 0)
	}
	for name, data := range map[string]string{
		"CR":     strings.Join(lines, "\r"),
		"CRLF":   strings.Join(lines, "\r\n"),
		"BOM":    "\ufeff" + strings.Join(lines, "\n"),
		"UTF-16": "\xff\xfe" + string(utf16),
	} {
		table := parseTokens([]byte(data))
		if a, b := table.authenticate(first), table.authenticate(second); a.Name != "alice" || b.Name != "bob" || table.invalid != nil {
			t.Errorf("%s: got %q and %q, errors %v", name, a.Name, b.Name, table.invalid)
		}
	}
}

// A token file that every user can write is rejected, because any of them could add a
// token.
func TestWorldWritableTokenFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokens")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o666)); err != nil {
		t.Fatal(err)
	}
	if _, err := (&tokenFile{path: path}).load(); err == nil || !strings.Contains(err.Error(), "chmod go-w "+path) {
		t.Error(err)
	}
}

func TestTokenFileWithoutTokensIsLogged(t *testing.T) {
	for text, want := range map[string]int{"": 1, "# nobody yet\n": 1, "everybody read none\n": 0} {
		path := filepath.Join(t.TempDir(), "tokens")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		lines := 0
		file := &tokenFile{path: path, log: logging.NewFunc(func(string, ...any) { lines++ })}
		for range 2 {
			if _, err := file.load(); err != nil {
				t.Fatal(err)
			}
		}
		if lines != want {
			t.Errorf("%q: logged %d lines, want %d", text, lines, want)
		}
	}
}

func TestDamagedLineDoesNotAffectOtherTokens(t *testing.T) {
	table := parseTokens([]byte("a\x00b\x00\r\x00\n\ufeffeverybody read none\r\n"))
	if table.anonymous.Name != "everybody" || len(table.invalid) == 0 {
		t.Errorf("got the principal %+v and the errors %v", table.anonymous, table.invalid)
	}
}

func TestLimitedTokenEntry(t *testing.T) {
	token, line, err := client.NewLimitedToken("ci", []string{"www", "api"})
	if err != nil {
		t.Fatal(err)
	}
	entry, _, _ := strings.Cut(line, "#")
	for _, c := range []struct{ line, token, want string }{
		{line, token, "ci deploy [www api]"},
		{line + " for the build server", token, "ci deploy [www api]"},
		{line, "", " nobody []"},
		{line + ",db", token, " nobody []"},
		// An older scheduler reads only the entry. The holder of the token knows the hashed text.
		{entry, token, " nobody []"},
		{entry, "dewar:roles=www,api " + token, " nobody []"},

		{line + ",root", token, `line 1: cannot limit a token to job role "root"`},
		{line + ",0", token, `line 1: cannot limit a token to job role "0"`},
		{line + ",", token, `line 1: cannot limit a token to job role ""`},
		{strings.Replace(line, "deploy", "admin", 1), token, "line 1: cannot limit ci to job roles"},
		{"everybody deploy none # dewar:roles=www", "", "line 1: cannot limit everybody to job roles"},
	} {
		table := parseTokens([]byte(c.line))
		p, err := table.authenticate(c.token), errors.Join(table.invalid...)
		if got := fmt.Sprintf("%s %s %v %v", p.Name, p.Role, p.JobRoles, err); !strings.Contains(got, c.want) {
			t.Errorf("%q with token %q: got %q, want %q", c.line, c.token, got, c.want)
		}
	}
}
