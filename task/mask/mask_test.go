package mask_test

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/test/support/leaky"
)

func TestMask(t *testing.T) {
	for name, c := range map[string]struct{ value, output, want string }{
		"twice":            {"kettle-44", "'kettle-44' or kettle-44", "'xxxxx' or xxxxx"},
		"eight characters": {"kettle44", "a kettle44", "a xxxxx"},
		"seven characters": {"kättle4\n", "a kättle4\n", "a kättle4\n"},
		"a final newline":  {"kettle-44\n", "a kettle-44 b", "a xxxxx b"},
		"a part":           {"kettle-44", "a kettle-4", "a kettle-4"},
		"several lines":    {"BEGIN\nkey\nEND\n", "bad BEGIN\nkey\nEND, key", "bad xxxxx\nxxxxx\nxxxxx, key"},
		"JSON's escapes":   {"a\"b\\c/<é😀\nd", `{"msg":"a\"b\\c\/\u003c\u00E9\ud83d\ude00\nd!"}`, `{"msg":"xxxxx!"}`},
		"escaped twice":    {`kettle"44`, `{"msg":"bad \"kettle\\\"44\""}`, `{"msg":"bad \"xxxxx\""}`},
		"a backslash":      {`kettle\n44`, `a kettle\n44`, "a xxxxx"},
		"colors within":    {"kettle-44", "a \x1b[31mkettle\x1b[0m-44", "a xxxxx"},
		"colors elsewhere": {"kettle-44", "\x1b[31ma\x1b[0m", "\x1b[31ma\x1b[0m"},
		"a URL":            {"https://db7", "GET https://db7/?key=1", "GET xxxxx://xxxxx/?key=1"},
	} {
		if got := mask.New([][]byte{[]byte(c.value)}).Mask(c.output); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMaskOverlappingValues(t *testing.T) {
	s := mask.New([][]byte{[]byte("kettle-44"), []byte("kettle-44-plum"), []byte("plum-tree")})
	if got := s.Mask("a kettle-44-plum-tree b"); got != "a xxxxx b" {
		t.Errorf("got %q, want one replacement", got)
	}
}

func TestMaskTailAfterAnyCut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := leaky.Draw(t)
		tail := log.Text[rapid.IntRange(0, len(log.Text)).Draw(t, "cut"):]
		got := mask.New([][]byte{[]byte(log.Secret)}).MaskTail(tail)
		leaky.CheckSecret(t, "the tail", got)
		if strings.Count(got, "\n") != strings.Count(tail, "\n") {
			t.Errorf("got %q, want as many lines as in %q", got, tail)
		}
	})
}
