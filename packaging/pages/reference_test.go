package main

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/program/config/manual"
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

// commandPage is the text of cli.md. It describes KEY, common flags, shared flags and identical commands
// only once, although the help of several commands has them.
type commandPage struct {
	strings.Builder
	common    map[string]bool  // by the result of flagItem
	described []manual.Command // in the order of the page
}

// abridgedCommands are shown with only their first paragraph, their exit statuses and their flags. The
// rest of their help describes their output or their keys, or repeats another page of the manual.
var abridgedCommands = []string{
	"dewar convert", "dewar deploy", "dewar evidence", "dewar exec", "dewar history", "dewar job import",
	"dewar job logs", "dewar job restart", "dewar job run", "dewar job scale", "dewar job stop", "dewar job top",
	"dewar job why", "dewar kill", "dewar open", "dewar pause", "dewar resize", "dewar restart", "dewar resume",
	"dewar run", "dewar simplerun", "dewar snooze", "dewar status", "dewar stop", "dewar upgrade",
	"dewar volume rm", "dewar why", "dewar-local", "dewar-scheduler recover",
}

// minSharedFlags is the number of identical flags at which a command refers to an earlier one for them.
const minSharedFlags = 3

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
	fmt.Fprintf(p, "%s %s\n\n", heading, c.Name)
	if i := slices.IndexFunc(p.described, func(earlier manual.Command) bool { return areIdentical(earlier, c) }); i >= 0 {
		fmt.Fprintf(p, "The same as %s.\n\n", commandLink(p.described[i]))
		return
	}
	p.writeSynopsis(c)
	p.writeDescription(c)
	p.writeFlags(c)
	p.described = append(p.described, c)
	if c.Name != "dewar" {
		heading = "###"
	}
	for _, sub := range c.Commands {
		p.describe(sub, heading)
	}
}

// areIdentical reports whether two commands without subcommands have the same arguments, description and flags.
func areIdentical(a, b manual.Command) bool {
	return len(a.Commands) == 0 && len(b.Commands) == 0 &&
		arguments(a) == arguments(b) && description(a) == description(b) && reflect.DeepEqual(a.Options, b.Options)
}

func arguments(c manual.Command) string {
	return strings.Replace(strings.TrimPrefix(c.Use, c.Name), " [flags]", "", 1)
}

func description(c manual.Command) string { return strings.TrimSpace(cmp.Or(c.Long, c.Short+".")) }

func commandLink(c manual.Command) string {
	return fmt.Sprintf("[`%s`](#%s)", c.Name, strings.ReplaceAll(c.Name, " ", "-"))
}

// writeSynopsis adds a command's arguments and its common flags.
func (p *commandPage) writeSynopsis(c manual.Command) {
	synopsis, command, hasCommand := strings.Cut(arguments(c), " -- ")
	for _, o := range c.Options {
		if p.common[flagItem(o)] {
			synopsis += " [--" + strings.TrimSuffix(o.Name+"="+defaultValue(o), "=") + "]"
		}
	}
	if hasCommand {
		synopsis += " -- " + command
	}
	if synopsis != "" {
		fmt.Fprintf(p, "`%s`\n\n", strings.TrimSpace(synopsis))
	}
}

func (p *commandPage) writeDescription(c manual.Command) {
	paragraphs := strings.Split(description(c), "\n\n")
	if slices.Contains(abridgedCommands, c.Name) {
		paragraphs = abridge(paragraphs)
	}
	for _, paragraph := range paragraphs {
		switch {
		case strings.HasPrefix(paragraph, "KEY is ") && c.Name != "dewar job":
		case strings.HasPrefix(paragraph, `"dewar `) && strings.HasSuffix(paragraph, " are the same command."):
		case strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n "):
			p.WriteString(codeBlock("text", paragraph))
		default:
			p.WriteString(escapeMarkdown(strings.ReplaceAll(paragraph, "\n", " ")) + "\n\n")
		}
	}
}

// abridge returns the first paragraph, with a reference to the help, and those about the exit status.
func abridge(paragraphs []string) []string {
	kept := []string{paragraphs[0] + " See `--help` for details."}
	for _, paragraph := range paragraphs[1:] {
		if strings.HasPrefix(paragraph, "Exit status") || strings.HasPrefix(paragraph, "The exit status") {
			kept = append(kept, paragraph)
		}
	}
	return kept
}

// writeFlags lists the flags that are not common. Those that an earlier command describes are only named.
func (p *commandPage) writeFlags(c manual.Command) {
	own := slices.DeleteFunc(slices.Clone(c.Options), func(o manual.Option) bool { return p.common[flagItem(o)] })
	source, shared := p.findSharedFlags(own)
	var names []string
	for _, o := range own {
		if containsFlag(shared, o) {
			names = append(names, "`--"+o.Name+"`")
		} else {
			p.WriteString(flagItem(o) + defaultNote(o) + "\n")
		}
	}
	if len(own) > len(shared) {
		p.WriteString("\n")
	}
	if len(shared) > 0 {
		fmt.Fprintf(p, "Also as in %s: %s.\n\n", commandLink(source), strings.Join(names, ", "))
	}
}

// findSharedFlags returns the earlier command that has the most of flags, and those that it has. It returns no
// flags if there are fewer than minSharedFlags.
func (p *commandPage) findSharedFlags(flags []manual.Option) (source manual.Command, shared []manual.Option) {
	for _, earlier := range p.described {
		found := slices.DeleteFunc(slices.Clone(flags), func(o manual.Option) bool { return !containsFlag(earlier.Options, o) })
		if len(found) >= minSharedFlags && len(found) > len(shared) {
			source = earlier
			shared = found
		}
	}
	return source, shared
}

func containsFlag(flags []manual.Option, flag manual.Option) bool {
	return slices.ContainsFunc(flags, func(o manual.Option) bool { return reflect.DeepEqual(o, flag) })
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
