package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/program/config/manual"
)

// laterSettings are left out of the files in /etc/dewar, because dewar-agent's files must stay as they were
// released. If a deb changes one that a user has edited, dpkg asks which to keep, and an unattended upgrade fails.
var laterSettings = []string{"log-level", "log-json"}

// defaultSettingsFile returns the initial file for /etc/dewar. All of its options are commented out.
func defaultSettingsFile(program string, c manual.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, `# Settings for %s. Flags and environment variables (DEWAR_…) take
# precedence; see man %[1]s.yaml. The values shown are the defaults. To change one,
# uncomment its line.
`, program)
	forEachSetting(c, func(section string) { fmt.Fprintf(&b, "\n### %s\n", section) }, func(o manual.Option) {
		if !slices.Contains(laterSettings, o.Name) {
			fmt.Fprintf(&b, "\n# %s\n#%s: %s\n", describeOption(o), o.Name, formatDefault(o))
		}
	})
	return b.String()
}

// forEachSetting calls onOption for each option that a file may contain, and onSection before
// the first option of each section.
func forEachSetting(c manual.Command, onSection func(section string), onOption func(manual.Option)) {
	section := ""
	for _, o := range c.Options {
		if !o.Setting {
			continue
		}
		if o.Section != section {
			section = o.Section
			onSection(section)
		}
		onOption(o)
	}
}

// describeOption returns an option's text, preceded by the placeholder of its value if the
// text does not mention that.
func describeOption(o manual.Option) string {
	if o.Value == "" || strings.Contains(o.Text, o.Value) {
		return o.Text
	}
	return o.Value + ": " + o.Text
}

// formatDefault returns the default as YAML.
func formatDefault(o manual.Option) string {
	var values []string
	for _, v := range o.Default {
		values = append(values, quoteIfNeeded(v))
	}
	switch {
	case o.Repeated:
		return "[" + strings.Join(values, ", ") + "]"
	case len(values) == 1:
		return values[0]
	case o.Value == "":
		return "false"
	}
	return `""`
}

// quoteIfNeeded adds quotes if the value needs them.
func quoteIfNeeded(value string) string {
	if f, err := config.Parse("", "a: ["+value+"]"); err == nil && len(f.Entries[0].Values) == 1 && f.Entries[0].Values[0] == value {
		return value
	}
	return strconv.Quote(value)
}
