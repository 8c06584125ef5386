package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestSettingsRevealNoCredentials(t *testing.T) {
	for _, args := range [][]string{
		{"--master", "http://u:hunter2@localhost:5050"},
		{"--master", "hunter2@localhost:5050"},
		{"--master", "zk://hunter2@localhost:2181/mesos"},
		{"--master", "zk://u:hunter2/x@localhost:2181/mesos"},
		{"--master", "localhost:5050", "--url", "http://u:hunter2@localhost:8081"},
	} {
		var s settings
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		s.addFlags(flags)
		if err := flags.Parse(args); err != nil {
			t.Fatal(err)
		}
		err := s.complete()
		if public := fmt.Sprint(err, s.store.URL, s.master.WebURL); strings.Contains(public, "hunter2") || (err == nil) != (len(args) == 4) {
			t.Errorf("%q: error and URLs are %s", args, public)
		}
	}
}

func TestReadCredential(t *testing.T) {
	path := filepath.Join(t.TempDir(), "credential")
	for text, wantErr := range map[string]string{
		"dewar s3cret\n":         "",
		"\ufeffdewar s3cret\r\n": "",
		"\ufeff" + `{"principal":"dewar", "secret":"s3cret"}`:                  "",
		"\xff\xfed\x00e\x00w\x00a\x00r\x00 \x00s\x003\x00c\x00r\x00e\x00t\x00": "",

		"d\x00e\x00w\x00a\x00r\x00 \x00s\x003\x00c\x00r\x00e\x00t\x00": "save the file as UTF-8",
		`{"principal":"dewar", "secret":"s3cret",}`:                    "JSON syntax error at byte 41",
		`{"user":"dewar", "secret":"s3cret"}`:                          "expected a principal and a secret",
		`[{"principal":"dewar", "secret":"s3cret"}]`:                   "expected a principal and a secret",
		"s3cret\n": "expected a principal and a secret",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		principal, secret, err := readCredential(path)
		message := fmt.Sprint(err)
		switch {
		case wantErr == "":
			if principal != "dewar" || secret != "s3cret" || err != nil {
				t.Errorf("%q: got %q, %q, %v", text, principal, secret, err)
			}
		case !strings.Contains(message, wantErr) || !strings.Contains(message, path) || strings.Contains(message, "s3cret"):
			t.Errorf("%q: got %v, want %q and the file's name, without the secret", text, err, wantErr)
		}
	}
}
