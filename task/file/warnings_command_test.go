package file

import (
	"fmt"
	"strings"
	"testing"
)

func TestWarnsAboutKillingWrappers(t *testing.T) {
	warns := func(fields string) bool {
		f, err := Parse("db.yaml", []byte("processes: [{name: db, "+fields+"}]"))
		if err != nil {
			t.Fatal(err)
		}
		contents, err := f.Check(nil)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(fmt.Sprint(contents.Warnings), "two seconds")
	}
	for cmdline, want := range map[string]bool{
		`exec su db -c 'cd /data; exec server'`:           true,
		`su - db -c "init \"a\" && server" >log 2>&1`:     true,
		"init && TZ=UTC /sbin/runuser -u db -- server":    true,
		"init\nexec su db \\\n -c server\n# that's all\n": true,
		"su db -c init; exec server":                      false,
		"su db -c init\nserver":                           false,
		"server --locale su --verbose":                    false,
		"echo 'first; su db'":                             false,
		"exec gosu db server":                             false,
		"server # or; su db":                              false,
	} {
		if got := warns(fmt.Sprintf("cmdline: %q", cmdline)); got != want {
			t.Errorf("warning for %q: %v, want %v", cmdline, got, want)
		}
	}
	if !warns("argv: [/sbin/runuser, -u, db, server]") {
		t.Error("no warning for argv")
	}
	if warns("cmdline: su db -c report, final: true") {
		t.Error("warning for a final process, which a stop does not signal")
	}
}
