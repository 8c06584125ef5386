package program

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/program/config/flags"
)

// Exit statuses.
const (
	ExitOK      = 0
	ExitFailure = 1
	ExitUsage   = 100 // systemd does not restart a daemon after this status
	ExitSystem  = 111
)

// ExitError is an error that selects the exit status. Other errors result in ExitSystem.
type ExitError struct {
	Status int
	Err    error
}

func (e *ExitError) Error() string { return e.Err.Error() }
func (e *ExitError) Unwrap() error { return e.Err }

type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// UsageError marks err as caused by invalid arguments or settings. It returns nil if err is nil.
func UsageError(err error) error {
	if err == nil {
		return nil
	}
	return usageError{err}
}

// NoArgs is like cobra.NoArgs, but returns a usage error.
func NoArgs(c *cobra.Command, args []string) error { return UsageError(cobra.NoArgs(c, args)) }

// Run executes root with a context that SIGINT and SIGTERM cancel. It prints the error, if
// any, to root's error output, and returns the exit status.
func Run(root *cobra.Command, args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), unix.SIGINT, unix.SIGTERM)
	defer stop()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(flagError)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return ExitOK
	}
	status := ExitSystem
	if exit, ok := errors.AsType[*ExitError](err); ok {
		status = exit.Status
	} else if _, ok := errors.AsType[usageError](err); ok {
		status = ExitUsage
		err = fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())
	}
	name, _, _ := strings.Cut(root.DisplayName(), " ")
	fmt.Fprintf(root.ErrOrStderr(), "%s: %s\n", name, text.PrintableLines(text.RedactURLs(err.Error())))
	return status
}

func flagError(_ *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		flag := invalid.GetFlag()
		err = config.InvalidValue("--"+flag.Name, invalid.GetValue(), flags.ValueError(flag, invalid))
	}
	return UsageError(err)
}

// RunAll runs all functions until one returns, then cancels the others and waits for
// them.
func RunAll(ctx context.Context, funcs ...func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	for _, run := range funcs {
		go func() { done <- run(ctx) }()
	}
	var errs []error
	for range funcs {
		errs = append(errs, <-done)
		cancel()
	}
	return errors.Join(errs...)
}
