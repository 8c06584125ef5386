package observer

import "testing"

func TestHint(t *testing.T) {
	for expression, want := range map[string]string{
		"panic": "panic", `^no \d+ answers?`: " answer", "error|panic": "", "(error)?": "", "übel": "", "(": "",
	} {
		if got := hint(expression); got != want {
			t.Errorf("all that matches %s is said to have %q", expression, got)
		}
	}
}
