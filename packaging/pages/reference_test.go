package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/config/manual"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

const referenceDir = "../../docs/reference/"

// The reference pages for commands, settings and exit statuses match the programs.
func TestReference(t *testing.T) {
	manuals := make(map[string]manual.Command)
	for _, p := range documented {
		c, err := p.readManual(programs.Dir(t))
		if err != nil {
			t.Fatal(err)
		}
		manuals[p.name] = c
		if p.settingsFile != "" {
			transcript.Section(t, referenceDir+"settings.md", p.settingsFile, settingsList(c))
		}
	}
	dewar := manuals["dewar"]
	transcript.Section(t, referenceDir+"settings.md", "environment", codeBlock("text", subcommand(t, dewar, "environment").Long))
	transcript.Section(t, referenceDir+"exit-statuses.md", "dewar", codeBlock("text", subcommand(t, dewar, "exit-codes").Long))
	_, executorStatuses, found := strings.Cut(manuals["dewar-executor"].Long, "Exit status: ")
	if !found {
		t.Fatal("the help of dewar-executor does not describe its exit statuses")
	}
	transcript.Section(t, referenceDir+"exit-statuses.md", "dewar-executor", codeBlock("text", executorStatuses))

	// "dewar local" executes dewar-local, which knows the flags and subcommands.
	dewar.Commands = slices.DeleteFunc(slices.Clone(dewar.Commands), func(c manual.Command) bool {
		return slices.Contains([]string{"dewar environment", "dewar exit-codes", "dewar local"}, c.Name)
	})
	page := newCommandPage(dewar)
	page.describe(dewar, "##")
	page.describe(manuals["dewar-local"], "##")
	page.describe(subcommand(t, manuals["dewar-scheduler"], "recover"), "##")
	page.describe(subcommand(t, manuals["dewar-observer"], "metrics"), "##")
	transcript.Section(t, referenceDir+"cli.md", "commands", strings.ReplaceAll(page.String(), "dewar-local", "dewar local"))
}

func subcommand(t *testing.T, parent manual.Command, name string) manual.Command {
	t.Helper()
	i := slices.IndexFunc(parent.Commands, func(c manual.Command) bool { return c.Name == parent.Name+" "+name })
	if i < 0 {
		t.Fatalf("%s has no command %s", parent.Name, name)
	}
	return parent.Commands[i]
}

func codeBlock(language, text string) string {
	return "```" + language + "\n" + strings.Trim(text, "\n") + "\n```\n\n"
}

var escapeMarkdown = strings.NewReplacer("|", `\|`, "<", `\<`, "*", `\*`).Replace

// commandPage is the text of cli.md. It describes KEY and the common flags only once, although the
// help of several commands has them.
type commandPage struct {
	strings.Builder
	common map[string]bool // by the result of flagItem
}

// minCommonUses is the number of commands that makes a flag a common one.
const minCommonUses = 3

// specificFlags are never common, because they or their short forms mean different things for
// different commands.
var specificFlags = []string{"dry-run", "force", "lines"}

// newCommandPage starts a page with the index and the common flags.
func newCommandPage(root manual.Command) *commandPage {
	p := &commandPage{common: commonFlags(root)}
	var links []string
	for _, c := range root.Commands {
		name := strings.TrimPrefix(c.Name, root.Name+" ")
		links = append(links, fmt.Sprintf("[%s](#%s-%[1]s)", name, root.Name))
	}
	p.WriteString("Commands: " + strings.Join(links, ", ") + ".\n\n## Common flags\n\nA synopsis shows which of these flags a command accepts, and their defaults. ")
	p.WriteString("If a flag or its short form means something else for a command, that command's section describes it.\n\n")
	for _, item := range slices.Sorted(maps.Keys(p.common)) {
		p.WriteString(item + "\n")
	}
	p.WriteString("\n")
	return p
}

// flagUse is a flag that has the same description in a number of commands.
type flagUse struct {
	option   manual.Option
	commands int
}

// commonFlags returns the items of the common flags. Of those that share a name or a shorthand, only
// the most frequent is common, so that the list gives each spelling one meaning.
func commonFlags(root manual.Command) map[string]bool {
	uses := map[string]flagUse{}
	countFlags(root, uses)
	items := slices.SortedFunc(maps.Keys(uses), func(a, b string) int {
		return cmp.Or(cmp.Compare(uses[b].commands, uses[a].commands), cmp.Compare(a, b))
	})
	common := map[string]bool{}
	var listed []manual.Option
	for _, item := range items {
		o := uses[item].option
		isTaken := slices.ContainsFunc(listed, func(other manual.Option) bool {
			return other.Name == o.Name || (o.Shorthand != "" && other.Shorthand == o.Shorthand)
		})
		if uses[item].commands >= minCommonUses && !isTaken && !slices.Contains(specificFlags, o.Name) {
			common[item] = true
			listed = append(listed, o)
		}
	}
	return common
}

// countFlags adds the flags of c and its subcommands to uses, by the result of flagItem.
func countFlags(c manual.Command, uses map[string]flagUse) {
	for _, o := range c.Options {
		item := flagItem(o)
		uses[item] = flagUse{option: o, commands: uses[item].commands + 1}
	}
	for _, sub := range c.Commands {
		countFlags(sub, uses)
	}
}

// describe adds a command and its subcommands. Commands such as "dewar job create" get a deeper
// heading.
func (p *commandPage) describe(c manual.Command, heading string) {
	var common, flags string
	for _, o := range c.Options {
		if item := flagItem(o); p.common[item] {
			common += " [--" + strings.TrimSuffix(o.Name+"="+defaultValue(o), "=") + "]"
		} else {
			flags += item + defaultNote(o) + "\n"
		}
	}
	arguments := strings.Replace(strings.TrimPrefix(c.Use, c.Name), " [flags]", "", 1)
	fmt.Fprintf(p, "%s %s\n\n", heading, c.Name)
	if before, command, found := strings.Cut(arguments, " -- "); found {
		arguments, common = before+common, " -- "+command
	}
	if synopsis := strings.TrimSpace(arguments + common); synopsis != "" {
		fmt.Fprintf(p, "`%s`\n\n", synopsis)
	}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(c.Long, c.Short+".")), "\n\n") {
		switch {
		case strings.HasPrefix(paragraph, "KEY is ") && c.Name != "dewar job":
		case strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n "):
			p.WriteString(codeBlock("text", paragraph))
		default:
			p.WriteString(escapeMarkdown(strings.ReplaceAll(paragraph, "\n", " ")) + "\n\n")
		}
	}
	if flags != "" {
		p.WriteString(flags + "\n")
	}
	if c.Name != "dewar" {
		heading = "###"
	}
	for _, sub := range c.Commands {
		p.describe(sub, heading)
	}
}

// flagItem describes a flag as an item of a list, without its default.
func flagItem(o manual.Option) string {
	name := "`" + strings.TrimSpace("--"+o.Name+" "+o.Value) + "`"
	if o.Shorthand != "" {
		name += ", `-" + o.Shorthand + "`"
	}
	return "- " + name + ": " + escapeMarkdown(o.Text)
}

// defaultNote returns the default for the end of a flag's description.
func defaultNote(o manual.Option) string {
	if value := defaultValue(o); value != "" {
		return " (default: `" + value + "`)"
	}
	return ""
}

func settingsList(c manual.Command) string {
	var b strings.Builder
	forEachSetting(c, func(section string) { fmt.Fprintf(&b, "\n### %s\n\n", section) }, func(o manual.Option) {
		fmt.Fprintf(&b, "- `%s`: %s\n", o.Name, escapeMarkdown(o.Text)+defaultNote(o))
	})
	return b.String()
}

func defaultValue(o manual.Option) string {
	value := strings.Join(o.Default, ",")
	if slices.Contains([]string{"", "false", "0", "0s"}, value) {
		return ""
	}
	return value
}
