package clusterdeploy

import (
	"errors"
	"testing"
)

func TestWithLogRemovesColors(t *testing.T) {
	got := withLog(errors.New("failed"), "web: \x1b[31mno database\x1b[0m\n").Error()
	if want := "failed\n  | web: no database"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
