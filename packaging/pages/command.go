package main

import (
	"cmp"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/program/config/manual"
)

// writeManPages writes a man page for the program and for each of its commands.
func (p program) writeManPages(c manual.Command, dir string, date time.Time) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	// Without a date, cobra would read SOURCE_DATE_EPOCH in the local time zone.
	header := &doc.GenManHeader{Section: p.section, Date: &date, Source: "Dewar", Manual: "Dewar"}
	return doc.GenManTree(toCommand(c), header, dir)
}

// toCommand converts a description to a cobra command, from which cobra generates the
// page.
func toCommand(m manual.Command) *cobra.Command {
	name := m.Name[strings.LastIndex(m.Name, " ")+1:]
	_, args, _ := strings.Cut(m.Use, m.Name)
	c := &cobra.Command{
		Use: name + args, Short: m.Short, Long: cmp.Or(m.Long, m.Short), Example: m.Example, DisableAutoGenTag: true, DisableFlagsInUseLine: true,
		Run: func(*cobra.Command, []string) {}, // without it there is no page
	}
	for _, o := range m.Options {
		c.Flags().AddFlag(toFlag(o))
	}
	for _, sub := range m.Commands {
		c.AddCommand(toCommand(sub))
	}
	return c
}

// toFlag converts an option to a flag. cobra's pages show DefValue after the name, so
// it holds the placeholder of the value; the default is added to the text.
func toFlag(o manual.Option) *pflag.Flag {
	f := &pflag.Flag{Name: o.Name, Shorthand: o.Shorthand, Usage: o.Text, DefValue: o.Value, Value: placeholderValue{}}
	if o.Value == "" {
		f.NoOptDefVal, f.DefValue = "true", "false"
	}
	if v := formatDefault(o); v != `""` && v != "[]" && v != "false" {
		f.Usage += " (default " + strings.Join(o.Default, ",") + ")"
	}
	if o.Setting {
		f.Usage += ". Environment: " + config.Variable(o.Name)
	}
	return f
}

// placeholderValue is the value of a flag that is only documented.
type placeholderValue struct{}

func (placeholderValue) String() string   { return "" }
func (placeholderValue) Set(string) error { return nil }
func (placeholderValue) Type() string     { return "" }
