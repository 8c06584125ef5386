package cmdio

import (
	"os"
	"testing"
)

func TestRestoreOnPanic(t *testing.T) {
	calls := 0
	ctx := WithTerminalRestorer(t.Context(), func() error {
		calls++
		return nil
	})
	if err := RestoreOnPanic(ctx, func() error { return os.ErrClosed })(); err != os.ErrClosed || calls != 0 {
		t.Errorf("without a panic: got %v and %d calls, want %v and none", err, calls, os.ErrClosed)
	}
	defer func() {
		if got := recover(); got != "boom" || calls != 1 {
			t.Errorf("got panic %v and %d calls, want boom and 1", got, calls)
		}
	}()
	_ = RestoreOnPanic(ctx, func() error { panic("boom") })()
}
