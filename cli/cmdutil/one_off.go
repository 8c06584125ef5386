package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"unicode/utf8"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/stopsignal"
)

// This file has what "dewar exec --new" and "dewar job exec --new" share.

// CheckOneOffCommand rejects a command that a task cannot store, because JSON would replace its invalid bytes.
func CheckOneOffCommand(argv []string) error {
	if slices.ContainsFunc(argv, func(arg string) bool { return !utf8.ValidString(arg) }) {
		return cmdio.UsageError(errors.New("with --new, the command must be valid UTF-8"))
	}
	return nil
}

// WarnAboutInput warns if standard input is redirected, for a command that does not get it.
func WarnAboutInput(s *cmdio.IOStreams) {
	if info, err := s.In.Stat(); err == nil && info.Mode()&fs.ModeCharDevice == 0 {
		s.Logf("warning: the command does not get standard input; use -i to pass it")
	}
}

// Relay writes the output of a command unchanged. stream is "stdout" or "stderr".
func Relay(s *cmdio.IOStreams, stream, output string) error {
	w := s.Out
	if stream == "stderr" {
		w = s.ErrOut
	}
	if _, err := io.WriteString(w, output); err != nil {
		return fmt.Errorf("write the command's output: %w", err)
	}
	return nil
}

// OnInterrupt calls stop in a goroutine when the program is first interrupted, or the reader of its
// output exits. A second signal has its usual effect, unless it is an echo of the first; see package
// stopsignal. cancel ends this, cancels the context of stop, and waits for stop.
func OnInterrupt(ctx context.Context, stop func(context.Context)) (cancel func()) {
	ctx, cancelStop := context.WithCancel(ctx)
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, WithHangup(syscall.SIGINT, syscall.SIGTERM, syscall.SIGPIPE)...)
	var wg sync.WaitGroup
	wg.Go(func() {
		select {
		case first := <-signals:
			second := stopsignal.DiscardEchoes(ctx, first, signals)
			signal.Stop(signals)
			if second != nil {
				_ = syscall.Kill(os.Getpid(), second.(syscall.Signal)) // a process may always signal itself
			}
			stop(ctx)
		case <-ctx.Done():
			signal.Stop(signals)
		}
	})
	return func() {
		cancelStop()
		wg.Wait()
	}
}
