// Package describe lets programs that use cobra describe themselves: see
// program/config/manual.
package describe

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/program/config/flags"
	"github.com/dewarhq/dewar/program/config/manual"
)

// Command returns a hidden command that prints the description of the whole program.
func Command() *cobra.Command {
	return &cobra.Command{
		Use:    "manual",
		Short:  "Print all commands and options as JSON",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return json.NewEncoder(c.OutOrStdout()).Encode(describeCommand(c.Root()))
		},
	}
}

func describeCommand(c *cobra.Command) manual.Command {
	m := manual.Command{Name: c.CommandPath(), Use: c.UseLine(), Short: c.Short, Long: c.Long, Example: c.Example}
	for _, alias := range c.Aliases {
		m.Aliases = append(m.Aliases, strings.TrimSuffix(m.Name, c.Name())+alias)
	}
	settings := !c.HasParent() && c.Flag("config") != nil
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		value, text := pflag.UnquoteUsage(f)
		o := manual.Option{Name: f.Name, Shorthand: f.Shorthand, Value: value, Text: text, Setting: settings && flags.IsSetting(f)}
		if list, repeated := f.Value.(pflag.SliceValue); repeated {
			o.Repeated, o.Default = true, list.GetSlice()
		} else if f.DefValue != "" {
			o.Default = []string{f.DefValue}
		}
		m.Options = append(m.Options, o)
	})
	for _, sub := range c.Commands() {
		if !sub.Hidden && !slices.Contains([]string{"help", "completion"}, sub.Name()) {
			m.Commands = append(m.Commands, describeCommand(sub))
		}
	}
	return m
}
