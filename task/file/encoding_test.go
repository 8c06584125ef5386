package file

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// encodings returns a text in all supported encodings, by name.
func encodings(text string) map[string][]byte {
	all := map[string][]byte{"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\ufeff" + text)}
	for name, order := range map[string]binary.AppendByteOrder{"LE": binary.LittleEndian, "BE": binary.BigEndian} {
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			all["UTF-16"+name] = order.AppendUint16(all["UTF-16"+name], unit)
		}
	}
	return all
}

// A file has the same meaning in each encoding.
func TestEncodings(t *testing.T) {
	for name, text := range map[string]string{
		"x.yaml":      "name: wéb\nprocesses:\n  - {name: p, cmdline: 'echo 𝄞 {{x}}', daemno: true}\n",
		"x.json":      `{"name": "wéb", "processes": [{"name": "p", "cmdline": "echo 𝄞"}]}`,
		"aurora.json": auroraJob(`"name": "wéb"`),
	} {
		want := describeFile(name, []byte(text))
		for encoding, data := range encodings(text) {
			if got := describeFile(name, data); got != want {
				t.Errorf("%s in %s: %s\nwant %s", name, encoding, got, want)
			}
		}
	}
}

func TestInvalidEncodings(t *testing.T) {
	for text, want := range map[string]string{
		"a: 1\nb: \xe9":     "x.yaml:2:4: invalid encoding: save the file as UTF-8",
		"{\"é\": \"\xe9\"}": "x.yaml:1:8: invalid encoding: save the file as UTF-8",
		"a\x00:\x00 \x00":   "x.yaml:1:2: invalid encoding: save the file as UTF-8",
		"\xff\xfe":          "the file is empty",
	} {
		if _, err := Parse("x.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func withCRLF(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

// A file with CRLF has the result of its copy with LF, including the positions in errors.
func TestCRLFMeansLF(t *testing.T) {
	texts := map[string]string{
		"wrapped.yaml":       "processes:\n  - name: p\n    cmdline: \"echo one\n      two\"\n",
		"error-after.yaml":   "processes:\n  - name: p\n    cmdline: 'echo one\n      two'\n    daemon: perhaps\n",
		"syntax-after.yaml":  "processes:\n  - name: p\n    cmdline: \"echo one\n      two\"\n   daemon: true\n",
		"unbound-after.yaml": "processes:\n  - name: \"p\n      q\"\n    cmdline: |\n      echo\n      echo {{missing}}\n",
	}
	names, _ := filepath.Glob("testdata/*.yaml")
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(data); len(text) < 5000 && !strings.Contains(text, "\r") && !strings.Contains(name, "aliases") {
			texts[filepath.Base(name)] = text
		}
	}
	for name, text := range texts {
		if got, want := describeFile(name, []byte(withCRLF(text))), describeFile(name, []byte(text)); got != want {
			t.Errorf("%s with CRLF:\n%s\nwith LF:\n%s", name, got, want)
		}
	}
}
