package needs

import (
	"flag"
	"testing"
)

// setFlag changes a flag until t finishes.
func setFlag(t *testing.T, name, value string) {
	t.Helper()
	f := flag.Lookup(name).Value
	old := f.String()
	if err := f.Set(value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Set(old); err != nil {
			t.Error(err)
		}
	})
}

func TestTime(t *testing.T) {
	tests := []struct {
		name        string
		short, run  string
		variable    string
		wantSkipped bool
	}{
		{name: "plain", short: "false", wantSkipped: true},
		{name: "switch", short: "false", variable: "DEWAR_TEST_SLOW"},
		{name: "real Mesos", short: "false", variable: "DEWAR_TEST_MESOS"},
		{name: "soak", short: "false", variable: "DEWAR_SOAK"},
		{name: "selected", short: "false", run: "Slow"},
		{name: "short", short: "true", run: "Slow", variable: "DEWAR_TEST_SLOW", wantSkipped: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			setFlag(t, "test.short", tt.short)
			setFlag(t, "test.run", tt.run)
			setFlag(t, "test.bench", "")
			for _, name := range slowVariables {
				t.Setenv(name, "")
			}
			if tt.variable != "" {
				t.Setenv(tt.variable, "1")
			}
			if got := runWithFakeTB(Time).skipped; (got != "") != tt.wantSkipped {
				t.Errorf("skip reason = %q, want a skip: %t", got, tt.wantSkipped)
			}
		})
	}
}

func TestSmokeSelectsSubtests(t *testing.T) {
	smokeTests.Store(t.Name(), []string{"named"}) // test/cmd/lanes would act on a call of Smoke
	setFlag(t, "test.short", "true")
	for name, wantSkipped := range map[string]bool{"named": false, "other": true} {
		t.Run(name, func(t *testing.T) {
			got := runWithFakeTB(func(tb testing.TB) {
				tb.(*fakeTB).TB = t
				Programs(tb)
			})
			if (got.skipped != "") != wantSkipped {
				t.Errorf("skip reason = %q, want a skip: %t", got.skipped, wantSkipped)
			}
		})
	}
}
