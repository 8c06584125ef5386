package logging

import (
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
)

// Log is the log of a program. Set its fields, call Open or OpenStderr once, and Close it at exit.
type Log struct {
	Program    string     // begins each text line
	Timestamps bool       // precede each text line with the time; JSON lines always have it
	Level      slog.Level // minimum level of a record
	JSON       bool

	queue  *queue // nil until Open
	logger *slog.Logger
}

// AddFlags defines the flags that set Level and JSON.
func (l *Log) AddFlags(f *pflag.FlagSet) {
	f.Var((*levelFlag)(&l.Level), "log-level", "log only messages of at least `LEVEL`: debug, info, warn or error")
	f.BoolVar(&l.JSON, "log-json", false, "log each message as a line of JSON")
}

type levelFlag slog.Level

func (f *levelFlag) Type() string   { return "level" }
func (f *levelFlag) String() string { return strings.ToLower(slog.Level(*f).String()) }

func (f *levelFlag) Set(name string) error {
	for _, level := range []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
		if strings.EqualFold(name, level.String()) {
			*f = levelFlag(level)
			return nil
		}
	}
	return errors.New("expected debug, info, warn or error")
}

// Open returns a logger that writes to w and never blocks. Every JSON line has attrs.
func (l *Log) Open(w io.Writer, attrs ...slog.Attr) *slog.Logger {
	h := &handler{level: l.Level, program: l.Program, timestamps: l.Timestamps, json: l.JSON}
	for _, a := range attrs {
		h.attrs = append(h.attrs, sanitizeAttr("", a))
	}
	l.queue = newQueue(w, maxQueuedBytes, func(r slog.Record) []byte { return h.appendLine(nil, &r) })
	h.write = l.queue.add
	l.logger = slog.New(h)
	return l.logger
}

// OpenStderr is Open for the standard error of a daemon. The log also receives what libraries pass
// to the default loggers of the packages log and slog.
func (l *Log) OpenStderr(attrs ...slog.Attr) *slog.Logger {
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE) // otherwise Go exits if the reader is gone
	logger := l.Open(os.Stderr, attrs...)
	slog.SetLogLoggerLevel(slog.LevelWarn)
	slog.SetDefault(logger)
	return logger
}

// ExitWriter returns the destination of the line "PROGRAM: ERROR" with which the program exits. In
// text, that is written as it is, because it may continue with instructions. The log must be open.
func (l *Log) ExitWriter() io.Writer {
	if !l.JSON {
		return lineWriter(func(line string) { l.queue.add([]byte(line+"\n"), true) })
	}
	return lineWriter(func(line string) { l.logger.Error(strings.TrimPrefix(line, l.Program+": ")) })
}

// Close writes the queued records, but waits at most flushTimeout for the reader. Later records
// are discarded. It does nothing if the log was not opened.
func (l *Log) Close() {
	if l.queue != nil {
		l.queue.close()
	}
}

// NewErrorLog returns a logger for the ErrorLog of an HTTP server or handler. A panic is logged as
// an error with its stack trace. Anything else, such as a failed TLS handshake, is a warning.
func NewErrorLog(logger *slog.Logger) *log.Logger {
	const stackStart = "goroutine "
	return log.New(lineWriter(func(line string) {
		message, stack, hasStack := strings.Cut(line, "\n"+stackStart)
		if hasStack {
			logger.Error(message, Stack, stackStart+stack)
		} else {
			logger.Warn(message)
		}
	}), "", 0)
}

// NewCertificateLog returns the Log function of an mtls.Loader. That package cannot use slog,
// because executors link it.
func NewCertificateLog(logger *slog.Logger) func(message string, isProblem bool) {
	return func(message string, isProblem bool) {
		if isProblem {
			logger.Warn(message)
		} else {
			logger.Info(message)
		}
	}
}

// lineWriter passes each write to a function, without its final newline.
type lineWriter func(line string)

func (w lineWriter) Write(p []byte) (int, error) {
	w(strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}

// NewFunc returns a logger that passes each text line to logf, such as the Logf of a test. It has
// no queue, and includes all levels but debug.
func NewFunc(logf func(format string, args ...any)) *slog.Logger {
	return slog.New(&handler{write: func(line []byte, _ bool) { logf("%s", string(line[:len(line)-1])) }})
}

// OrDiscard returns logger or, if that is nil, one that discards everything.
func OrDiscard(logger *slog.Logger) *slog.Logger {
	if logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return logger
}
