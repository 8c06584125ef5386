package taskfile

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/task/file"
)

// validationResult is the output of "dewar validate --json" for one file.
type validationResult struct {
	File     string       `json:"file"`
	OK       bool         `json:"ok"`
	Tasks    int          `json:"tasks"`
	Errors   []Diagnostic `json:"errors"`
	Warnings []Diagnostic `json:"warnings"`

	variables []string // template variables that the file uses
	defaults  []string // those that have their default
}

type validateOptions struct {
	io     *cmdutil.IOStreams
	loader *Loader

	bindings Bindings
	json     bool
}

// NewValidateCommand returns "dewar validate".
func NewValidateCommand(streams *cmdutil.IOStreams, loader *Loader) *cobra.Command {
	opts := &validateOptions{io: streams, loader: loader}
	cmd := &cobra.Command{
		Use:     "validate FILE...",
		Short:   "Check task and job files for errors",
		Example: "  dewar validate web.yaml",
		Args:    cmdutil.MinArgs(1, "FILE..."),
		RunE:    func(_ *cobra.Command, paths []string) error { return opts.run(paths) },
	}
	opts.bindings.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *validateOptions) run(paths []string) error {
	bindings, err := o.bindings.Load()
	if err != nil {
		return cmdutil.UsageError(err)
	}
	var results []validationResult
	var variables []string
	for _, path := range paths {
		result := o.validate(path, bindings)
		results = append(results, result)
		variables = append(variables, result.variables...)
	}
	isInvalid := func(r validationResult) bool { return !r.OK }
	var warnings []string
	if !slices.ContainsFunc(results, isInvalid) { // an invalid file may use any binding
		for i, result := range results {
			found, err := launch.CheckBindings(bindings, o.bindings.Files, &file.Contents{Variables: variables, Defaults: result.defaults})
			warnings = append(warnings, found...)
			if err != nil {
				results[i].OK = false
				results[i].Errors = Diagnostics(result.File, err)
			}
		}
	}
	for _, result := range results {
		if err := o.print(result); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(results, isInvalid) {
		return cmdutil.SilentExit(cmdutil.ExitUsage)
	}
	slices.Sort(warnings)
	o.io.PrintWarnings(slices.Compact(warnings))
	return nil
}

func (o *validateOptions) validate(path string, bindings map[string]string) validationResult {
	result := validationResult{File: path, Errors: []Diagnostic{}, Warnings: []Diagnostic{}}
	contents, err := o.load(path, bindings)
	if err != nil {
		result.Errors = Diagnostics(path, err)
		return result
	}
	result.OK = true
	result.Tasks = len(contents.Entries)
	result.variables = contents.Variables
	result.defaults = contents.Defaults
	for _, w := range contents.Warnings {
		result.Warnings = append(result.Warnings, NewDiagnostic(path, w))
	}
	return result
}

func (o *validateOptions) load(path string, bindings map[string]string) (*file.Contents, error) {
	data, err := safefile.ReadLimited(path, file.MaxSize)
	if err != nil {
		return nil, err
	}
	f, err := o.loader.Parse(path, data, bindings)
	if err != nil {
		return nil, err
	}
	return f.Validate(bindings)
}

// print writes errors and warnings to stderr and, if the file is valid, a confirmation to stdout.
func (o *validateOptions) print(result validationResult) error {
	if o.json {
		return o.io.PrintJSON(result)
	}
	for _, d := range result.Errors {
		o.io.Logf("%s", d.Format(result.File, ""))
	}
	for _, d := range result.Warnings {
		o.io.Logf("%s", d.Format(result.File, "warning: "))
	}
	switch {
	case !result.OK:
		return nil
	case result.Tasks == 1:
		return o.io.Printf("%s: ok\n", result.File)
	}
	return o.io.Printf("%s: ok, %d tasks\n", result.File, result.Tasks)
}
