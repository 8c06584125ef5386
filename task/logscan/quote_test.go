package logscan

import (
	"strings"
	"testing"
)

func TestQuoteRedrawnLine(t *testing.T) {
	for line, want := range map[string]string{
		"\r10%\rfatal: no peer\r":                            "fatal: no peer",
		strings.Repeat("part 1 of 9\r", 300) + "no peer":     "no peer",
		"\r10%\rfatal: no peer\r\x1b[K   \r":                 "fatal: no peer",
		"\r10%\r" + `{"msg":"open","error":"no db7"}`:        "open: no db7",
		"cat: settings\r: No such file or directory":         "cat: settings·: No such file or directory",
		"cannot connect to shop\r@db7\r:5432\r: refused\r\r": "cannot connect to shop·@db7·:5432·: refused",
		"no host db7\r port 5432\r user shop\r db a\r: bye":  "no host db7· port 5432· user shop· db a·: bye",
		"ports in use: 80\r 81\r 82\r 83\r 84\r 85\r, bye":   "ports in use: 80· 81· 82· 83· 84· 85·, bye",
		"copying:  0%\r 25%\r 50%\r 75%\r 99%\rno peer":      "no peer",
	} {
		if got := Quote(line); got != want {
			t.Errorf("Quote(%.40q) = %q, want %q", line, got, want)
		}
	}
}
