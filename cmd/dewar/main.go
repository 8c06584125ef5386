package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/internal/cli/aurora"
	"github.com/dewarhq/dewar/internal/cli/enter"
	"github.com/dewarhq/dewar/internal/cli/quiet"
)

func main() {
	quiet.Restore()
	if len(os.Args) == 2 && os.Args[1] == enter.StepName {
		enter.Step()
		os.Exit(exitSystem)
	}
	if isTunnel(os.Args) {
		os.Exit(runTunnel(os.Args[1:]))
	}
	a := &app{in: os.Stdin, out: os.Stdout, err: os.Stderr, env: os.Getenv}
	if called := filepath.Base(os.Args[0]); slices.Contains(aurora.Names, called) {
		os.Exit(a.formerly(context.Background(), called, os.Args[1:]))
	}
	os.Exit(exitCode(a.main(context.Background(), "dewar", os.Args[1:])))
}

// app holds what all commands share: the three streams, the environment and the global
// flags.
type app struct {
	in      *os.File
	out     io.Writer
	err     io.Writer
	env     func(string) string
	args    []string // the command line, without the program
	root    string   // --root
	mesos   string   // --mesos-root
	verbose bool     // -v

	former *aurora.Command // nil unless the program is called as aurora or thermos
}

// main runs one command line. It prints the error, after the name by which the program was
// called.
func (a *app) main(ctx context.Context, called string, args []string) error {
	a.args = args
	root, entered := a.command()
	if a.former != nil {
		root.AddCommand(a.formerCommand())
	}
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !*entered {
		err = misuse(err) // no command has started: a flag, an argument or the command's name is wrong
	}
	if err != nil && err.Error() != "" {
		fmt.Fprintf(a.err, "%s: %v\n", called, err)
	}
	return err
}
