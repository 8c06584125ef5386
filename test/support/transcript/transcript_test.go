package transcript

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var testLanguage = NewLanguage(strings.ReplaceAll(`
| Command | Event |
|---|---|
| 'stop\|kill TASK [0,2]' | Unlike 'remove', keeps the task |
| '[grace=30s]', '[to=main\|group]' | Options of both |
| 'kill TASK [now] [reason=TEXT]' | Options of one |
| 'wait 30s', 'log [TEXT...]' | Two commands |
`, "'", "`"))

func TestParse(t *testing.T) {
	got := testLanguage.MustParse("kill web reason=too_old now 1 grace=5s")
	want := Command{
		Verb:    "kill",
		Args:    []string{"web", "now", "1"},
		Options: map[string]string{"reason": "too old", "grace": "5s"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("command differs (-want +got):\n%s", diff)
	}
}

func TestInvalidCommands(t *testing.T) {
	for line, want := range map[string]string{
		"remove web":                 `unknown verb "remove"`,
		"stop":                       "argument 1 must match TASK",
		"wait long":                  "argument 1 must match 30s",
		"wait 1s 2s":                 `option "2s"`,
		"kill web nwo":               `option "nwo"`,
		"kill web garce=5s":          `option "garce=5s"`,
		"kill web grace":             `option "grace"`,
		"kill web to=all":            `option "to=all"`,
		"kill web grace=1s grace=2s": `option "grace=2s"`,
		"stop web now":               `option "now"`,
		"log two words level=1":      `option "level=1"`,
	} {
		t.Run(line, func(t *testing.T) {
			_, err := testLanguage.parse(line)
			if err == nil {
				t.Fatalf("got no error, want %q", want)
			}
			if !strings.Contains(err.Error(), want) {
				t.Errorf("got error %q, want %q in it", err, want)
			}
		})
	}
}

func TestCommandWithoutExpectation(t *testing.T) {
	defer func() {
		const want = `command "stop" has no expected output: add a line "----" after it`
		if got := recover(); got != want {
			t.Errorf("got panic %v, want %q", got, want)
		}
	}()
	Blocks("start\n----\nstarted\n\nstop\n", func([]string) string { return "started\n" })
}
