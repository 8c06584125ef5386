package jobutil

import (
	"strings"
	"testing"
)

func TestMatchName(t *testing.T) {
	keys := []string{"www/prod/web", "www/test/web", "www/prod/api", "ops/api/7", "prod/api/1"}
	for arg, want := range map[string]string{
		"api":          "www/prod/api short",
		"prod/web":     "www/prod/web short",
		"api/0,2-4":    "www/prod/api/0,2-4 short",
		"test/web/3":   "www/test/web/3 short",
		"api/7":        "ops/api/7 short", // a name wins over an instance
		"prod/api/1":   "prod/api/1",      // and so does a full key
		"prod/api/2":   "www/prod/api/2 short",
		"no/such/3":    "no/such/3",
		"web":          "\"web\" matches 2 jobs; specify one of them:\n  www/prod/web\n  www/test/web",
		"web/0":        "\"web\" matches 2 jobs; specify one of them:\n  www/prod/web\n  www/test/web",
		"eb":           `no job is named "eb"; did you mean web?`,
		"www":          `no job is named "www"; to select all jobs whose keys start with it, use 'www/*/*'`,
		"www/prod":     `no job is named "www/prod"; to select all jobs whose keys start with it, use 'www/prod/*'`,
		"unheard-of/1": `no job is named "unheard-of"; see "dewar job list"`,
		"api/3-1":      `"api/3-1": invalid instance range 3-1 (example: 0,3-5)`,
	} {
		target, err := MatchName(arg, keys)
		got := target.String()
		if target.Short {
			got += " short"
		}
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("MatchName(%q) = %s, want %s", arg, got, want)
		}
	}
}

func TestParameterAt(t *testing.T) {
	for usage, want := range map[string]string{
		"scale KEY COUNT":                "KEY,COUNT,",
		"drain [HOST...]":                "[HOST...],[HOST...],[HOST...]",
		"inspect FILE [KEY...] | KEY...": "FILE KEY...,[KEY...] KEY...,[KEY...] KEY...",
	} {
		if got := strings.Join([]string{parameterAt(usage, 0), parameterAt(usage, 1), parameterAt(usage, 2)}, ","); got != want {
			t.Errorf("parameters of %q = %s, want %s", usage, got, want)
		}
	}
}
