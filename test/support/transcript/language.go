package transcript

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Language is the syntax of the commands that one state machine's transcripts may use.
type Language struct {
	usages map[string]usage // by verb
}

// usage has the patterns of the words that follow a verb.
type usage struct {
	required []string // in order
	optional []string // in any order, after the required ones
}

// Command is a valid line of a transcript.
type Command struct {
	Verb    string
	Args    []string          // the words that are not options, in order
	Options map[string]string // the name=value words; underscores in a value become spaces
}

// Has reports whether word is among the arguments.
func (c Command) Has(word string) bool { return slices.Contains(c.Args, word) }

var (
	firstCell   = regexp.MustCompile("(?m)^\\| (`.*?`) \\| ")
	codeSpan    = regexp.MustCompile("`(.*?)`")
	option      = regexp.MustCompile(`^([a-z_]+)=(.*)$`)
	number      = regexp.MustCompile(`^-?[0-9]`)
	placeholder = regexp.MustCompile(`^[A-Z_/]+$`)
)

// NewLanguage reads a language from the Markdown page that documents it, so that a transcript
// can use only what the page explains. Each code span in the first column of a table is a verb
// and patterns for its words, such as `kill TASK [now] [grace=30s]`:
//
//	now        that word
//	up\|down   one of these words; verbs may also be listed in this way
//	TASK       any word; in brackets, any word other than an option
//	30s        any word that starts with a number
//	grace=30s  an option, whose value is one of the patterns above
//	[now]      an optional word
//	[TEXT...]  an optional word that may be repeated
//
// A span that starts with a bracket continues the previous one. If a verb is listed again, it
// keeps its earlier optional words.
func NewLanguage(page string) Language {
	l := Language{usages: map[string]usage{}}
	var verbs []string
	for _, cell := range firstCell.FindAllStringSubmatch(page, -1) {
		for _, span := range codeSpan.FindAllStringSubmatch(cell[1], -1) {
			patterns := strings.Fields(span[1])
			if !strings.HasPrefix(span[1], "[") {
				verbs = alternatives(patterns[0])
				patterns = patterns[1:]
			}
			for _, verb := range verbs {
				l.add(verb, patterns)
			}
		}
	}
	return l
}

func (l Language) add(verb string, patterns []string) {
	u := l.usages[verb]
	var required []string
	for _, pattern := range patterns {
		if strings.HasPrefix(pattern, "[") {
			u.optional = append(u.optional, strings.Trim(pattern, "[]"))
		} else {
			required = append(required, pattern)
		}
	}
	if len(required) > 0 {
		u.required = required
	}
	l.usages[verb] = u
}

// MustParse returns the command in line, and panics if it is not valid in the language.
func (l Language) MustParse(line string) Command {
	c, err := l.parse(line)
	if err != nil {
		panic(fmt.Sprintf("invalid command %q: %v; see testdata/README.md", line, err))
	}
	return c
}

func (l Language) parse(line string) (Command, error) {
	verb, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	u, ok := l.usages[verb]
	if !ok {
		return Command{}, fmt.Errorf("unknown verb %q", verb)
	}
	words := strings.Fields(rest)
	if err := u.check(words); err != nil {
		return Command{}, err
	}
	c := Command{Verb: verb, Options: map[string]string{}}
	for _, word := range words {
		if m := option.FindStringSubmatch(word); m != nil {
			c.Options[m[1]] = strings.ReplaceAll(m[2], "_", " ")
		} else {
			c.Args = append(c.Args, word)
		}
	}
	return c, nil
}

// check returns an error if a required word is missing, or a word matches no pattern.
func (u usage) check(words []string) error {
	for i, pattern := range u.required {
		if i >= len(words) || !matchesValue(pattern, words[i]) {
			return fmt.Errorf("argument %d must match %s", i+1, pattern)
		}
	}
	optional := slices.Clone(u.optional)
	for _, word := range words[len(u.required):] {
		i := slices.IndexFunc(optional, func(pattern string) bool { return matchesOptional(pattern, word) })
		if i < 0 {
			return fmt.Errorf("unknown or repeated option %q", word)
		}
		if !strings.HasSuffix(optional[i], "...") {
			optional = slices.Delete(optional, i, i+1)
		}
	}
	return nil
}

func matchesOptional(pattern, word string) bool {
	pattern = strings.TrimSuffix(pattern, "...")
	name, valuePattern, isOption := strings.Cut(pattern, "=")
	if !isOption {
		return matchesValue(pattern, word) && !option.MatchString(word)
	}
	value, ok := strings.CutPrefix(word, name+"=")
	return ok && matchesValue(valuePattern, value)
}

func matchesValue(pattern, value string) bool {
	switch {
	case placeholder.MatchString(pattern):
		return true
	case number.MatchString(pattern):
		return number.MatchString(value)
	default:
		return slices.Contains(alternatives(pattern), value)
	}
}

// alternatives splits a pattern at its vertical bars, which are escaped in a Markdown table.
func alternatives(pattern string) []string { return strings.Split(pattern, `\|`) }
