package healthcheck

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// FuzzClean checks that any output of a target becomes one short line without control sequences.
func FuzzClean(f *testing.F) {
	for _, input := range []string{
		"ok", "", "a\nb\r\n\tc", "\x1b[31mred\x1b[0m", "\x1b]0;title\x07", "\u202eevil", "\xff\xfe", "\u0085\u2028",
		strings.Repeat("x", 300), strings.Repeat("é", 300), strings.Repeat(" ", 5000) + "late", "a" + strings.Repeat("\x00", 5000),
	} {
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input string) {
		clean := Clean(input)
		if len(clean) > 256 || !utf8.ValidString(clean) {
			t.Errorf("Clean(%q) = %q (%d bytes), want valid UTF-8 of at most 256 bytes", input, clean, len(clean))
		}
		for _, r := range clean {
			if r != ' ' && r != utf8.RuneError && !unicode.IsPrint(r) {
				t.Errorf("Clean(%q) contains unprintable %U: %q", input, r, clean)
			}
		}
		if again := Clean(clean); again != clean && !strings.HasSuffix(clean, "…") {
			t.Errorf("Clean(%q) = %q, but cleaning that again gives %q", input, clean, again)
		}
	})
}

// TestClean checks that readable text is kept.
func TestClean(t *testing.T) {
	for input, want := range map[string]string{
		"  it is\r\n\tbusy ": "it is busy", "\x1b[31mred": "\ufffd[31mred", "über": "über", strings.Repeat("x", 300): strings.Repeat("x", 252) + "…",
	} {
		if got := Clean(input); got != want {
			t.Errorf("Clean(%q) = %q, want %q", input, got, want)
		}
	}
}

func TestCleanLeavesNoPartOfPassword(t *testing.T) {
	for _, padding := range []string{"-", " "} {
		for n := range 5 * maxTextSize {
			got := Clean(strings.Repeat(padding, n) + " postgres://shop:QQQQ@db/shop")
			if strings.Contains(got, "Q") && !strings.Contains(got, "://shop:QQQQ@") {
				t.Fatalf("Clean split a URL: %q", got)
			}
		}
	}
}
