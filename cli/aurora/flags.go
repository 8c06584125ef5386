package aurora

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// expandPrefix returns a normalization function that accepts an unambiguous prefix of a flag's
// name, as Python's option parsers do.
func expandPrefix(flags *pflag.FlagSet) func(*pflag.FlagSet, string) pflag.NormalizedName {
	return func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		var matches []string
		if flags.Parsed() { // while flags are being defined, one name may be a prefix of another
			flags.VisitAll(func(f *pflag.Flag) {
				if f.Name != "help" && strings.HasPrefix(f.Name, name) {
					matches = append(matches, f.Name)
				}
			})
		}
		if len(matches) == 1 {
			name = matches[0]
		}
		return pflag.NormalizedName(name)
	}
}

// ignoreSwitches accepts and ignores flags that take no value.
func ignoreSwitches(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flags.Bool(name, false, "")
	}
}

// ignoreValues accepts and ignores flags that take a value.
func ignoreValues(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		flags.String(name, "", "")
	}
}

// unsupported returns a flag function that rejects the flag with a hint.
func unsupported(hint string) func(string) error {
	return func(string) error { return errors.New("not supported: " + hint) }
}

// addAuroraVerb is addVerb with the options that every verb of aurora accepts.
func (p *program) addAuroraVerb(noun *cobra.Command, use string, run runFunc) *pflag.FlagSet {
	flags := p.addVerb(noun, use, run)
	flags.BoolVarP(&p.verbose, "verbose", "v", false, "")
	ignoreSwitches(flags, "verbose-logging", "reveal-errors", "open-browser")
	ignoreValues(flags, "logging-level", "error-log-dir", "skip-hooks", "config", "healthcheck-interval-seconds")
	flags.BoolVar(&p.strict, "strict", false, "")
	flags.StringArrayVar(&p.loader.Bindings.Args, "bind", nil, "")
	flags.StringArrayVar(&p.loader.Bindings.Paths, "bind-file", nil, "")
	flags.BoolVar(&p.loader.Files.AuroraJSON, "read-json", false, "")
	return flags
}

func addMessageFlag(flags *pflag.FlagSet, message *string) {
	flags.StringVarP(message, "message", "m", "", "")
}

func addJSONFlag(flags *pflag.FlagSet, asJSON *bool) {
	flags.BoolVar(asJSON, "write-json", false, "")
}
