package command_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A probe passes with whichever version of a secret the server accepts, and logs in with a wrong
// one only to find that out.
func TestReplacedSecret(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, nil)
	secret := filepath.Join(t.TempDir(), "password")
	inSandbox := func(name string) string { return filepath.Join(f.dir.Sandbox(), name) }
	write := func(path, content string) {
		if err := os.WriteFile(path, []byte(content), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	c := f.shell("c", `printf '%s ' "$WORD" >>tried; test "$WORD,$(<$FILE)" = "$(<server),$(<server)" || { test ! -e slow && exit 1; sleep 1000; }`)
	c.Spec.Secrets = []string{"WORD=" + secret}
	c.Spec.SecretFiles = []string{"FILE=" + secret}
	c.Secrets = [][]byte{[]byte("a"), []byte("a\n")}
	prober := f.Prober(c)
	defer prober.Close()

	for _, step := range []struct {
		name         string
		file, server string
		slow         bool // a wrong password gets no response
		want         judge.Outcome
		tried        string
	}{
		{"unchanged", "a", "a", false, judge.OK, "a "},
		{"down", "a", "down", false, judge.Fail, "a "},
		{"file replaced", "b", "a", false, judge.OK, "a "},
		{"down after the replacement", "b", "down", false, judge.Fail, "a b "},
		{"up again", "b", "a", false, judge.OK, "b a "},
		{"server got the new value", "b", "b", false, judge.OK, "a b "},
		{"file replaced again", "c", "b", false, judge.OK, "b "},
		{"file removed", "", "b", false, judge.OK, "b "},
		{"slow rejection", "c", "c", true, judge.Inconclusive, ""},
		{"after a slow rejection", "c", "c", false, judge.OK, "c "},
		{"hung", "d", "down", true, judge.Inconclusive, ""},
		{"still hung", "d", "down", true, judge.Fail, ""},
	} {
		for _, path := range []string{secret, inSandbox("tried"), inSandbox("slow")} {
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
		}
		if step.file != "" {
			write(secret, step.file+"\n")
		}
		write(inSandbox("server"), step.server)
		timeout := testTimeout
		if step.slow {
			write(inSandbox("slow"), "")
			timeout = time.Second
		}
		result := prober.Probe(time.Now().Add(timeout))
		tried, _ := os.ReadFile(inSandbox("tried")) // on a loaded host, a short timeout may expire first
		if result.Outcome != step.want || (!step.slow && string(tried) != step.tried) {
			t.Fatalf("%s: got %+v after trying %q, want %s after %q", step.name, result, tried, step.want, step.tried)
		}
	}
}

func TestProbeRevealsNothing(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, nil)
	var secret string
	c := f.shell("c", "cat output; exit 1")
	c.SecretsToMask = func() ([][]byte, bool) { return [][]byte{[]byte(secret)}, true }
	prober := f.Prober(c)
	defer prober.Close()
	rapid.Check(t, func(t *rapid.T) {
		log := leaky.Draw(t)
		secret = log.Secret
		if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "output"), []byte(log.Text), 0o666); err != nil {
			t.Fatal(err)
		}
		result := prober.Probe(time.Now().Add(time.Minute))
		if result.Excerpt == "" {
			t.Fatalf("got %+v, want an excerpt", result)
		}
		leaky.Check(t, "the excerpt", result.Excerpt)
	})
}
