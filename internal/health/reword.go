package health

import (
	"regexp"
	"strings"
	"sync"

	"github.com/dewarhq/dewar/internal/text"
)

// The sentences about a failure are stored in journals and in the scheduler's log, and are sent to
// Mesos, so they cannot change. This file rewords them for display.

// exitPattern matches how a stored sentence begins if the run has exited. It captures the process.
const exitPattern = `(?:process )?(\S+) (?:exited with status \d+|was killed by SIG\w+(?: \(core dumped\))?): `

// OutputLabel precedes the output of a failed run in a sentence.
const OutputLabel = "; last output: "

type sentencePatterns struct {
	checkStop, readyTimeout, maxRuntime *regexp.Regexp

	hostSuffix   *regexp.Regexp // follows the output in the failure of a restart
	capitalCheck *regexp.Regexp // the executor capitalizes its messages
	escapedQuote *regexp.Regexp
	colorCode    *regexp.Regexp // one whose escape character was quoted or replaced
}

// patterns compiles them on first use, which a supervisor never needs.
var patterns = sync.OnceValue(func() sentencePatterns {
	return sentencePatterns{
		checkStop:    regexp.MustCompile(exitPattern + `(check \S+ is unhealthy)`),
		readyTimeout: regexp.MustCompile(exitPattern + `(not (?:ready|healthy) within )`),
		maxRuntime:   regexp.MustCompile(exitPattern + `(exceeded max_runtime )`),
		hostSuffix:   regexp.MustCompile(` \(on \S+\)$`),
		capitalCheck: regexp.MustCompile(`Check (\S+ is (?:unhealthy|failing|misconfigured))`),
		escapedQuote: regexp.MustCompile(`\\+"`),
		colorCode:    regexp.MustCompile(`(?:\\x1b|\x{FFFD})\[[0-9;:]*m`),
	}
})

// Reword returns a stored message as a printable line without escaped quotes or color codes. If the
// supervisor has stopped a run, the reason replaces the exit status, which is only its consequence:
//
//	web exited with status 0: check web/up is unhealthy  →  check web/up is unhealthy
//	web was killed by SIGTERM: not ready within 5s       →  web was not ready within 5s
func Reword(message string) string {
	p := patterns()
	cause, output, _ := strings.Cut(message, OutputLabel)
	if p.checkStop.MatchString(cause) {
		message = p.checkStop.ReplaceAllString(cause, "$2")
		host := p.hostSuffix.FindString(output)
		if line := loggedError(strings.TrimSuffix(output, host)); line != "" {
			message += OutputLabel + line
		}
		message += host
	}
	message = p.readyTimeout.ReplaceAllString(message, "$1 was $2")
	message = p.maxRuntime.ReplaceAllString(message, "$1 $2")
	message = p.capitalCheck.ReplaceAllString(message, "check $1")
	return plainText(message)
}

// plainText removes escape sequences and the backslashes before quotes, and replaces control characters.
func plainText(s string) string {
	s = text.StripEscapes(s)
	s = patterns().colorCode.ReplaceAllString(s, "")
	s = patterns().escapedQuote.ReplaceAllString(s, `"`)
	return text.Printable(s)
}

// Describe returns the failure as a printable sentence, without its output.
func (f Failure) Describe() string { return Reword(f.Process + " " + f.Exit) }
