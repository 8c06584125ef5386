package stopsignal

import (
	"context"
	"os"
	"syscall"
	"time"
)

// An echo usually follows within 2 ms. The rest of each window is for a busy host.
const (
	echoWindow = 250 * time.Millisecond

	// keyEchoWindow is for the signals that a terminal sends for a key. It is too short to press
	// that key twice.
	keyEchoWindow = 100 * time.Millisecond
)

// Window returns how long DiscardEchoes waits for the echoes of first.
func Window(first os.Signal) time.Duration {
	if first == syscall.SIGINT || first == syscall.SIGQUIT {
		return keyEchoWindow
	}
	return echoWindow
}

// DiscardEchoes waits for the echoes of first, and removes them from signals. An echo is SIGHUP or
// the same signal. Any other signal ends the wait, and is returned; otherwise the result is nil. The
// wait also ends when ctx is done.
//
// The caller must neither begin nor announce the stop before DiscardEchoes returns.
func DiscardEchoes(ctx context.Context, first os.Signal, signals <-chan os.Signal) (second os.Signal) {
	ctx, cancel := context.WithTimeout(ctx, Window(first))
	defer cancel()
	// If the program was stalled, an echo may still be queued at the end of the window.
	for ctx.Err() == nil || len(signals) > 0 {
		select {
		case <-ctx.Done():
		case sig := <-signals:
			if first == syscall.SIGHUP {
				// Pending signals are delivered by number, so the SIGHUP that systemd sends
				// after SIGTERM can overtake it.
				first = sig
			}
			if sig != first && sig != syscall.SIGHUP {
				return sig
			}
		}
	}
	return nil
}
