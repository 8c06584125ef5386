package cluster

import (
	_ "embed"
	"strings"

	"github.com/dewarhq/dewar/test/support/transcript"
)

//go:embed testdata/README.md
var historyReadme string

var historyLanguage = transcript.NewLanguage(historyReadme)

// checkSyntax panics if a line of a history has a command or option that testdata/README.md does
// not list. The arguments of dewar and of the expectations are free text, except for the words after a job.
func checkSyntax(line string) {
	line = strings.TrimPrefix(line, failurePrefix)
	line, _, _ = strings.Cut(line, " for ")
	verb, args, _ := strings.Cut(line, " ")
	switch verb {
	case "await":
		parseAwait(args)
	case "expect", "never":
	case "dewar":
		if end := strings.LastIndex(line, "}"); end >= 0 {
			for word := range strings.FieldsSeq(line[end+1:]) { // one by one, because they may be repeated
				historyLanguage.MustParse("WORDS " + word)
			}
		}
	default:
		historyLanguage.MustParse(line)
	}
}
