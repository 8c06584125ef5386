package health

import (
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// The sentences about a failure are stored in journals and in the scheduler's log, and are sent to
// Mesos, so they cannot change. This file rewords them for display.

// exitPattern matches how a stored sentence begins if the run has exited. It captures the process.
const exitPattern = `(?:process )?(\S+) (?:exited with status \d+|was killed by SIG\w+(?: \(core dumped\))?): `

// OutputLabel precedes the output of a failed run in a sentence.
const OutputLabel = "; last output: "

var (
	checkStopRE    = regexp.MustCompile(exitPattern + `(check \S+ is unhealthy)`)
	readyTimeoutRE = regexp.MustCompile(exitPattern + `(not (?:ready|healthy) within )`)
	maxRuntimeRE   = regexp.MustCompile(exitPattern + `(exceeded max_runtime )`)

	hostSuffixRE   = regexp.MustCompile(` \(on \S+\)$`)                                       // follows the output in the failure of a restart
	capitalCheckRE = regexp.MustCompile(`Check (\S+ is (?:unhealthy|failing|misconfigured))`) // the executor capitalizes its messages
	escapedQuoteRE = regexp.MustCompile(`\\+"`)
	colorCodeRE    = regexp.MustCompile(`(?:\\x1b|\x{FFFD})\[[0-9;:]*m`) // one whose escape character was quoted or replaced

	// After an OOM, Mesos appends the cgroup's memory.stat. This captures the summary, and any host suffix.
	memoryStatsRE = regexp.MustCompile(`(?s)(Memory limit exceeded.*?)\W*MEMORY STATISTICS.*?( \(on \S+\))?$`)
)

// Reword returns a stored message as a printable line without escaped quotes, color codes or the kernel's
// memory statistics, and decodes the JSON log lines that it quotes. If the supervisor has stopped a run, the
// reason replaces the exit status, which is only its consequence:
//
//	web exited with status 0: check web/up is unhealthy  →  check web/up is unhealthy
//	web was killed by SIGTERM: not ready within 5s       →  web was not ready within 5s
func Reword(message string) string {
	cause, output, hasOutput := strings.Cut(message, OutputLabel)
	host := hostSuffixRE.FindString(output)
	output = strings.TrimSuffix(output, host)
	if checkStopRE.MatchString(cause) {
		cause = checkStopRE.ReplaceAllString(cause, "$2")
		output = loggedError(output)
		hasOutput = output != ""
	}
	message = decodeQuotations(cause)
	if hasOutput {
		message += OutputLabel + DecodeOutput(output)
	}
	message += host
	message = readyTimeoutRE.ReplaceAllString(message, "$1 was $2")
	message = maxRuntimeRE.ReplaceAllString(message, "$1 $2")
	message = capitalCheckRE.ReplaceAllString(message, "check $1")
	message = memoryStatsRE.ReplaceAllString(message, "$1$2")
	return plainText(message)
}

// plainText removes escape sequences and the backslashes before quotes, and replaces control characters.
func plainText(s string) string {
	s = text.StripEscapes(s)
	s = colorCodeRE.ReplaceAllString(s, "")
	s = escapedQuoteRE.ReplaceAllString(s, `"`)
	return text.Printable(s)
}
