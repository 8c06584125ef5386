// Package leaky generates the output of a server that logs its credentials, for property tests of the code that
// quotes output.
//
// Each kind of credential consists of a letter that occurs nowhere else. A check thus also finds what a cut has
// left of one, without knowing how the product masks or redacts.
package leaky

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/test/support/soak"
)

const (
	secretMark     = "QQ"
	credentialMark = "ZZ"
)

// Log is the output of a run on one stream.
type Log struct {
	// Secret is the content of the process's secret file. It ends with other letters, because the last few
	// characters of a value that a cut has split are not masked.
	Secret string

	// Text has the secret, and URLs with credentials that text.RedactURLs hides in their raw lines.
	Text string
}

// Draw returns a log with plain and JSON lines, random escapes, line breaks within credentials, and lines that
// are long enough to be cut at any offset.
func Draw(t *rapid.T) Log {
	secret := drawValue(t, secretMark, `"`, `\`, "/", "<", " ", "\n", "\r\n", "é", "😀") + "-and-its-end"
	return Log{Text: drawText(t, secret), Secret: secret + rapid.SampledFrom([]string{"", "\n"}).Draw(t, "ending")}
}

// Redraw returns another Text with the same Secret, for a task that has already been started with that.
func (l Log) Redraw(t *rapid.T) string { return drawText(t, strings.TrimSuffix(l.Secret, "\n")) }

// Stored returns what a supervisor records if a run exits after it has written the log.
func (l Log) Stored() string {
	run := logscan.Run{Secrets: mask.New([][]byte{[]byte(l.Secret)}), ExitedByItself: true}
	return logscan.QuoteRun(run, logscan.Log{End: logscan.SplitLines(l.Text, time.Now())})[0].Stored()
}

func drawText(t *rapid.T, secret string) string {
	var lines []string
	for range rapid.IntRange(1, 4).Draw(t, "lines") {
		line := drawLine(t, secret)
		if strings.Contains(text.RedactURLs(text.StripEscapes(line)), credentialMark) {
			line = strings.ReplaceAll(line, credentialMark, "zz") // Dewar does not promise to hide it
		}
		lines = append(lines, line)
		for range rapid.SampledFrom([]int{0, 0, 1, 7}).Draw(t, "routine lines") {
			lines = append(lines, "INFO stopping")
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// Sample returns n results of Draw that contain their secret, for tests that are too slow for rapid.Check. Like
// its cases, they depend on RAPID_SEED, and are random if that is unset.
func Sample(t testing.TB, n int) (logs []Log) {
	seeds := soak.NewRand(t)
	for len(logs) < n {
		if log := rapid.Custom(Draw).Example(seeds.Int()); strings.Contains(log.Text, secretMark) {
			logs = append(logs, log)
		}
	}
	return logs
}

// drawValue returns runs of a mark with separators between them.
func drawValue(t *rapid.T, mark string, separators ...string) string {
	value := mark
	for range rapid.IntRange(0, 3).Draw(t, "separators") {
		value += rapid.SampledFrom(separators).Draw(t, "separator") + strings.Repeat(mark, rapid.IntRange(1, 30).Draw(t, "length"))
	}
	return value
}

func drawPadding(t *rapid.T) string {
	limit := rapid.SampledFrom([]int{0, 0, 300, 2200, 4200}).Draw(t, "limit")
	return strings.Repeat(".", rapid.IntRange(0, limit).Draw(t, "padding"))
}

func drawLine(t *rapid.T, secret string) string {
	password := drawValue(t, credentialMark, `"`, " ", "\n", "\t", "\x01", "\u00a0", "/", "&", "\x1b[0m")
	credential := rapid.SampledFrom([]string{
		secret,
		"postgres://shop:" + password + "@db7/shop",
		"https://api/orders?filter=" + password + "&key=" + credentialMark,
	}).Draw(t, "credential")
	message := drawPadding(t) + " cannot use " + credential + " " + drawPadding(t)
	if rapid.Bool().Draw(t, "is plain") {
		format := rapid.SampledFrom([]string{"%s", "ERROR %s", "\x1b[31mFATAL %s\x1b[0m", "ValueError: %s\n\tat a.py:3", "\r10%%\r%s"}).Draw(t, "format")
		return fmt.Sprintf(format, message)
	}
	format := rapid.SampledFrom([]string{
		`{"level":"error","msg":"%s"}`,
		`{"level":"error","msg":"no start","dsn":"%s"}`,
		`{"s":"F","msg":"no start","attr":{"error":{"errmsg":"%s"}}}`,
		`{"message":"no start","stack_trace":"a.BException: %s\n\tat A.b(A.java:1)\n"}`,
		`{"event":"%s"}`,
	}).Draw(t, "format")
	return fmt.Sprintf(format, escape(message, rapid.Bool().Draw(t, "escapes by code"), rapid.Bool().Draw(t, "escapes slashes")))
}

// escape returns the content of a JSON string, in the style of one of the common encoders.
func escape(s string, byCode, escapesSlashes bool) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '/' && escapesSlashes, r == '\\', r == '"' && !byCode:
			b.WriteString(`\` + string(r))
		case r == '\n' && !byCode:
			b.WriteString(`\n`)
		case r < ' ', byCode && (r > '~' || strings.ContainsRune(`"<&`, r)):
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// TB is a *testing.T or a *rapid.T.
type TB interface {
	Helper()
	Fatalf(format string, args ...any)
}

// CheckSecret fails the test if a quotation has a part of Log.Secret.
func CheckSecret(t TB, name, quotation string) {
	t.Helper()
	if strings.Contains(quotation, secretMark) {
		t.Fatalf("%s has the secret: %q", name, quotation)
	}
}

// CheckURLs fails the test if a quotation has a part of the credentials of a URL.
func CheckURLs(t TB, name, quotation string) {
	t.Helper()
	if strings.Contains(quotation, credentialMark) {
		t.Fatalf("%s has the credentials of a URL: %q", name, quotation)
	}
}

// Check is CheckSecret and CheckURLs.
func Check(t TB, name, quotation string) {
	t.Helper()
	CheckSecret(t, name, quotation)
	CheckURLs(t, name, quotation)
}
