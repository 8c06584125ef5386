// Package logscan finds the lines of a program's output that explain why it failed.
//
// The last line is often not the error: a stack trace may follow it, or the messages of an orderly
// shutdown. The package recognizes common formats by their text, and performs no I/O. Its guesses
// can be wrong, so they only select lines to quote, and no decision about a task depends on them.
//
//   - An error line names an error in the syntax of a known language, such as "panic: …" or
//     "ValueError: …".
//   - A trace is a block of frames: lines that are blank, are indented or name a place in a source
//     file.
//   - An excerpt is the few lines that the supervisor stores for a failed run. It may consist of a
//     message, a line with Omission, and the last lines of the output.
//   - The final output is what a run has written within the FinalOutputWindow.
//
// QuoteRun (quotation.go) is the way from a log to any report: it masks the run's secrets, and its result
// selects and shortens the lines. Only a host calls it, because only a host has the secrets.
//
// runtimes.go has the tables of what runtimes print. error_line.go finds the error at the end of the
// output, and reduces a stored excerpt (stored.go) to one or two lines. trace.go finds traces in any language,
// and selects the lines of an excerpt. levels.go finds the error that precedes a shutdown in the final output.
// logged_errors.go finds errors anywhere in a log, repeats.go lines that repeat a message, and probes.go
// those that Dewar's own requests have caused.
//
// Every line that people see passes through Quote, and every other quotation through Redact (quote.go).
//
// Quotations are stored, and older releases read them. A JSON log line therefore stays JSON, even if it
// is shortened, until Quote decodes it (json.go).
package logscan
