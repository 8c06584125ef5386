package main

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyFailuresArePrinted(t *testing.T) {
	const events = `{"Action":"output","Package":"a","Test":"TestFails/sub","Output":"first\n"}
{"Action":"output","Package":"b","Test":"TestFails","Output":"passes in this package\n"}
{"Action":"output","Package":"b","Test":"TestPanics","Output":"panic\n"}
{"Action":"pass","Package":"b","Test":"TestFails"}
{"Action":"pass","Package":"a","Test":"TestFails/sub"}
{"Action":"output","Package":"a","Test":"TestFails","Output":"second\n"}
{"Action":"fail","Package":"a","Test":"TestFails"}
{"Action":"output","Package":"b","Output":"FAIL b\n"}
{"Action":"fail","Package":"b"}
`
	var out strings.Builder
	failed, err := readEvents(strings.NewReader(events), &out)
	if want := []string{"TestFails", "TestPanics"}; err != nil || !slices.Equal(failed, want) {
		t.Errorf("got failures %q, %v; want %q", failed, err, want)
	}
	if want := "first\nsecond\nFAIL b\npanic\n"; out.String() != want {
		t.Errorf("got output %q, want %q", out.String(), want)
	}
}
