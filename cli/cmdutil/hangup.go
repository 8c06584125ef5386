package cmdutil

import (
	"os"
	"os/signal"
	"syscall"
)

// WithHangup returns the signals for a command to catch: the given ones and SIGHUP. It omits SIGHUP
// if the program was started with that signal ignored, as by nohup, because catching it would undo
// the protection. It requires one signal, since an empty list would make signal.Notify catch all.
func WithHangup(first os.Signal, others ...os.Signal) []os.Signal {
	signals := append([]os.Signal{first}, others...)
	if signal.Ignored(syscall.SIGHUP) {
		return signals
	}
	return append(signals, syscall.SIGHUP)
}
