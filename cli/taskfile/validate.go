package taskfile

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/task"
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
	io     *cmdio.IOStreams
	loader *Loader
	root   func() (string, error) // returns the task root
	images *images.Puller

	bindings Bindings
	json     bool
}

// NewValidateCommand returns "dewar validate".
func NewValidateCommand(streams *cmdio.IOStreams, loader *Loader, puller *images.Puller, root func() (string, error)) *cobra.Command {
	opts := &validateOptions{io: streams, loader: loader, images: puller, root: root}
	cmd := &cobra.Command{
		Use:     "validate FILE...",
		Short:   "Check task and job files for errors",
		Example: "  dewar validate web.yaml",
		Args:    cmdutil.MinArgs(1, "FILE..."),
		RunE:    func(cmd *cobra.Command, paths []string) error { return opts.run(cmd.Context(), paths) },
	}
	opts.bindings.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *validateOptions) run(ctx context.Context, paths []string) error {
	bindings, err := o.bindings.Load()
	if err != nil {
		return cmdio.UsageError(err)
	}
	var results []validationResult
	var variables []string
	for _, path := range paths {
		result := o.validate(ctx, path, bindings)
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
		return cmdio.SilentExit(cmdio.ExitUsage)
	}
	slices.Sort(warnings)
	o.io.PrintWarnings(slices.Compact(warnings))
	return nil
}

func (o *validateOptions) validate(ctx context.Context, path string, bindings map[string]string) validationResult {
	result := validationResult{File: path, Errors: []Diagnostic{}, Warnings: []Diagnostic{}}
	contents, err := o.load(ctx, path, bindings)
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
	result.Warnings = append(result.Warnings, o.checkHost(contents)...)
	return result
}

// checkHost returns a warning for each task that "dewar run" would reject because of this host's file
// system. It is not an error, because the file may be meant for another host.
func (o *validateOptions) checkHost(contents *file.Contents) (warnings []Diagnostic) {
	root, err := o.root()
	if err != nil {
		return nil
	}
	for _, e := range contents.Entries {
		l := task.Launch{Task: e.Task, User: cmp.Or(e.Task.User, "root"), Private: true}
		if err := launch.CheckACLs(root, &l); err != nil && e.Job == nil {
			warnings = append(warnings, Diagnostic{Message: "this host rejects the task: " + err.Error()})
		}
	}
	return warnings
}

func (o *validateOptions) load(ctx context.Context, path string, bindings map[string]string) (*file.Contents, error) {
	data, err := o.loader.readFile(path, file.MaxSize)
	if err != nil {
		return nil, err
	}
	f, err := o.loader.Parse(path, data, bindings)
	if err != nil {
		return nil, err
	}
	contents, err := f.Validate(bindings)
	if err != nil {
		return nil, err
	}
	for _, e := range contents.Entries {
		if err := launch.CheckImageVolumes(&e.Task, func(image string) []string { return o.images.LocalVolumes(ctx, image) }); err != nil {
			return nil, err
		}
	}
	return contents, nil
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
