package cmdio

import "context"

type restoreKey struct{}

// WithTerminalRestorer returns a context that carries restore, the function that takes
// the terminal out of raw mode.
func WithTerminalRestorer(ctx context.Context, restore func() error) context.Context {
	return context.WithValue(ctx, restoreKey{}, restore)
}

// RestoreOnPanic wraps fn, the body of a goroutine, so that a panic restores the terminal
// before it crashes the program. It has no effect unless ctx is derived from
// WithTerminalRestorer.
func RestoreOnPanic(ctx context.Context, fn func() error) func() error {
	restore, ok := ctx.Value(restoreKey{}).(func() error)
	if !ok {
		return fn
	}
	return func() error {
		panicking := true
		defer func() {
			if panicking {
				_ = restore() // the panic is the error to report
			}
		}()
		err := fn()
		panicking = false
		return err
	}
}
