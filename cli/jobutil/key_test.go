package jobutil

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
)

func TestParseSelector(t *testing.T) {
	for arg, want := range map[string]Selector{
		"www/prod/web":            {Pattern: "www/prod/web"},
		"www/prod/web/3":          {Pattern: "www/prod/web", Instances: []int{3}},
		"here/www/prod/web":       {Cluster: "here", Pattern: "www/prod/web"},
		"here/www/prod/web/0,2-4": {Cluster: "here", Pattern: "www/prod/web", Instances: []int{0, 2, 3, 4}},
		"www/*/w?b":               {Pattern: "www/*/w?b"},
		"www/prod/7":              {Pattern: "www/prod/7"},
	} {
		got, err := ParseSelector(arg)
		if err != nil || got.Cluster != want.Cluster || got.Pattern != want.Pattern || !slices.Equal(got.Instances, want.Instances) {
			t.Errorf("ParseSelector(%q) = %+v, %v; want %+v", arg, got, err, want)
		}
	}
}

// FuzzParseSelector checks that any argument either names jobs with three parts and a limited number
// of instances, or is a usage error.
func FuzzParseSelector(f *testing.F) {
	for _, arg := range []string{"", "/", "www//web", "a/b/c/d/e", "a/b/c/3-1", "a/b/c/0-99999,0-99999", "a/b/c/99999999999999999999", "a/b/c/1-"} {
		f.Add(arg)
	}
	f.Fuzz(func(t *testing.T, arg string) {
		j, err := ParseSelector(arg)
		switch {
		case err != nil && cmdio.ExitCode(err) != cmdio.ExitUsage:
			t.Errorf("%q: got %v, want nil or a usage error", arg, err)
		case err == nil && (strings.Count(j.Pattern, "/") != 2 || len(j.Instances) > maxSelectedInstances+1):
			t.Errorf("%q: %q with %d instances", arg, j.Pattern, len(j.Instances))
		}
	})
}
