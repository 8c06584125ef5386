package taskfile

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task/file"
)

// Bindings are the template values of a command line.
type Bindings struct {
	Args  []string // of --bind
	Paths []string // of --bind-file

	Files  map[string]string // set by Load; see launch.Request.BindingFiles
	values map[string]string
}

// AddFlags adds --bind and --bind-file to cmd.
func (b *Bindings) AddFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&b.Args, "bind", nil, "set a template variable (`NAME=VALUE`), such as profile.size=3")
	cmd.Flags().StringArrayVar(&b.Paths, "bind-file", nil, "read template variables from a YAML `FILE`; later files and --bind override it")
}

// Load returns the values. It reads each file only once, because it may be a pipe.
func (b *Bindings) Load() (map[string]string, error) {
	if b.values != nil {
		return b.values, nil
	}
	values, err := ParseBindings(b.Args)
	if err != nil {
		return nil, err
	}
	b.Files = map[string]string{}
	for _, path := range slices.Backward(b.Paths) {
		data, err := safefile.ReadLimited(path, file.MaxSize)
		if err != nil {
			return nil, fmt.Errorf("read --bind-file: %w", err)
		}
		isSet := func(name string) bool {
			_, found := values[name]
			return found || b.Files[name] != ""
		}
		fromFile, err := file.ParseSharedValues(path, data, func(skipped string) {
			if !isSet(skipped) {
				b.Files[skipped] = path
			}
		})
		if err != nil {
			return nil, err
		}
		for name, value := range fromFile {
			if !isSet(name) {
				values[name] = value
				b.Files[name] = path
			}
		}
	}
	b.values = values
	return values, nil
}

// CheckUnused prints the warnings of launch.CheckBindings for the loaded values, and returns its
// error as a usage error.
func (b *Bindings) CheckUnused(streams *cmdio.IOStreams, used *file.Contents) error {
	warnings, err := launch.CheckBindings(b.values, b.Files, used)
	if err != nil {
		return cmdio.UsageError(err)
	}
	streams.PrintWarnings(warnings)
	return nil
}
