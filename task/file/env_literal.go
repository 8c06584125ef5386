package file

import (
	"fmt"
	"regexp"
	"strings"
)

// parseLiteralEnv parses NAME=value lines. It skips empty lines, comments and the word export,
// and strips a pair of quotes around a value. It calls warn for each line that Compose would read
// differently.
func parseLiteralEnv(path, text string, warn func(line int, message string)) (map[string]string, error) {
	env := make(map[string]string)
	hint := ""
	for i, line := range strings.Split(text, "\n") {
		name, written, ok := cutAssignment(line)
		if !ok {
			return nil, fmt.Errorf("line %d of %s is not NAME=value%s", i+1, path, hint)
		}
		if name == "" {
			continue
		}
		value, quote := unquoteEnv(written)
		env[name] = value
		if syntax := composeSyntax(value, quote); syntax != "" {
			warn(i+1, "has "+syntax+", which is read literally: set format: dotenv to use Compose's rules, or put the value in single quotes")
		}
		if quote == 0 && startsWithQuote(value) && hint == "" {
			hint = fmt.Sprintf("; if the quoted value on line %d spans several lines, set format: dotenv", i+1)
		}
	}
	return env, nil
}

var exportRE = regexp.MustCompile(`^export[ \t]+`)

// cutAssignment splits a line at its first =. The name is empty for an empty line or a comment.
func cutAssignment(line string) (name, value string, ok bool) {
	line = strings.TrimPrefix(strings.TrimSpace(line), "\ufeff") // from a file appended to one that ends with spaces
	if line == "" || line[0] == '#' {
		return "", "", true
	}
	name, value, found := strings.Cut(exportRE.ReplaceAllString(line, ""), "=")
	return name, value, found && name != "" && !strings.ContainsAny(name, " \t")
}

func startsWithQuote(s string) bool { return s != "" && (s[0] == '"' || s[0] == '\'') }

var (
	// The first closing quote is followed by white space and a comment.
	commentedRE = regexp.MustCompile(`^("(?:[^"\\]|\\.)*"|'[^']*')[ \t]+#`)
	// The comment is adjacent, or the value ends with a backslash.
	looselyCommentedRE = regexp.MustCompile(`^("[^"]*"|'[^']*')[ \t]*#`)
)

// unquoteEnv removes a pair of quotes around a value, and a comment after them. quote is 0 if
// there is no such pair.
func unquoteEnv(written string) (value string, quote byte) {
	quoted := written
	if match := commentedRE.FindStringSubmatch(written); match != nil {
		quoted = match[1]
	} else if len(written) < 2 || !startsWithQuote(written) || written[0] != written[len(written)-1] {
		if match = looselyCommentedRE.FindStringSubmatch(written); match == nil {
			return written, 0
		}
		quoted = match[1]
	}
	return quoted[1 : len(quoted)-1], quoted[0]
}

var (
	referenceRE = regexp.MustCompile(`\$[{$A-Za-z_]`)
	escapeRE    = regexp.MustCompile(`\\[abfnrtv0$"\\]`)
)

// composeSyntax names what Compose would interpret in a value, or returns "".
func composeSyntax(value string, quote byte) string {
	switch {
	case quote == '\'':
		return ""
	case referenceRE.MatchString(value):
		return "a variable reference ($)"
	case quote == '"' && escapeRE.MatchString(value):
		return "a backslash escape"
	case quote == '"':
		return ""
	case startsWithQuote(value):
		return "a quote that is not closed at the end of the line"
	case strings.Contains(value, " #"):
		return "an inline comment (#)"
	case strings.HasSuffix(value, `\`):
		return "a trailing backslash"
	case strings.TrimLeft(value, " \t") != value:
		return "white space after ="
	}
	return ""
}
