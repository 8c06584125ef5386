package text

import (
	"errors"
	"testing"
)

func TestDecode(t *testing.T) {
	for data, want := range map[string]string{
		"":                                  "",
		"a":                                 "a",
		"a\r\nb\rc\n":                       "a\nb\nc\n",
		"\ufeffa\r\n\ufeffb\ufeff":          "a\nb\ufeff",
		"\ufeff\ufeffa\n\ufeff\ufeffb":      "a\nb",
		"\xff\xfe":                          "",
		"\xff\xfea\x00\r\x00\n\x00\xe9\x00": "a\né",
		"\xfe\xff\x00a\xd8\x34\xdd\x1e":     "a𝄞",
		"# caf\xe9\n":                       "# caf\xe9\n",
		"\ufeff# caf\xe9 \ufffd\n":          "# caf\xe9 \ufffd\n",
	} {
		if got, err := Decode([]byte(data)); got != want || err != nil {
			t.Errorf("Decode(%q) = %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestDecodeRejectsOtherEncodings(t *testing.T) {
	for _, c := range []struct {
		name, data string
		want       EncodingError
	}{
		{"UTF-16 without a mark", "a\x00b\x00", EncodingError{1, 2}},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", EncodingError{1, 1}},
		{"UTF-16 appended to UTF-8", "é\r\néa\x00", EncodingError{2, 3}},
		{"odd length", "\xff\xfea\x00b", EncodingError{1, 2}},
		{"lone surrogate", "\xff\xfea\x00\x00\xd8b\x00", EncodingError{1, 2}},
	} {
		_, err := Decode([]byte(c.data))
		if got, ok := errors.AsType[*EncodingError](err); !ok || *got != c.want {
			t.Errorf("%s: got %#v, want %#v", c.name, err, c.want)
		}
	}
}
