package file

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"

	"github.com/dewarhq/dewar/task"
)

// maxDotenvExpansion limits the text that references insert, since each line can double it.
const maxDotenvExpansion = 4 * MaxEnvFileSize

// dotenvScope holds the variables that references see from outside their file.
type dotenvScope struct {
	overriding dotenv.LookupFn // takes precedence over the file's lines
	inherited  dotenv.LookupFn
}

// parseDotenv parses a file by Compose's rules. It calls warn for each line that refers to an
// unset variable.
func parseDotenv(path, text string, warn func(line int, message string), scope dotenvScope) (map[string]string, error) {
	env, unset, inserted := make(map[string]string), make(map[string]bool), 0
	resolve := func(name string) (string, bool) {
		value, ok := scope.overriding(name)
		if !ok {
			value, ok = env[name]
		}
		if !ok {
			value, ok = scope.inherited(name)
		}
		unset[name] = unset[name] || !ok
		inserted += len(value)
		if inserted > maxDotenvExpansion {
			return "", true
		}
		return value, ok
	}
	// Without a final line break, the library misreads a name that has no value.
	err := dotenv.ParseWithFormat(strings.NewReader(text+"\n"), "", env, resolve, dotenv.DotEnv)
	if inserted > maxDotenvExpansion {
		return nil, fmt.Errorf("%s is too large with its variables expanded (limit %d MiB)", path, maxDotenvExpansion>>20)
	}
	if err != nil {
		return nil, dotenvError(path, err)
	}
	for i, line := range strings.Split(text, "\n") {
		for _, match := range bareReferenceRE.FindAllStringSubmatch(line, -1) {
			if unset[match[1]+match[2]] && !strings.HasPrefix(strings.TrimSpace(line), "#") {
				warn(i+1, "refers to a variable that is not set and expands to nothing: set it, or put the value in single quotes")
			}
		}
	}
	return env, nil
}

// newDotenvScope returns the scope of the files that accompany env. In order of precedence, a
// reference sees the command's environment, env, its own file, earlier files and taskEnv.
func (d *decoder) newDotenvScope(env, earlier, taskEnv map[string]string) dotenvScope {
	return dotenvScope{
		overriding: func(name string) (string, bool) {
			if d.lookupEnv != nil {
				if value, ok := d.lookupEnv(name); ok {
					return value, true
				}
			}
			value, ok := env[name]
			return d.markTemplates(value), ok
		},
		inherited: func(name string) (string, bool) {
			if value, ok := earlier[name]; ok {
				return value, true
			}
			value, ok := taskEnv[name]
			return d.markTemplates(value), ok
		},
	}
}

// templateMark encloses the parts of a value that come from the task file and have templates for
// a launch to expand. No valid value contains a NUL.
const templateMark = "\x00template\x00"

func (d *decoder) markTemplates(value string) string {
	if d.mode == jobsMode && strings.Contains(value, "{{") {
		return templateMark + value + templateMark
	}
	return value
}

// escapeUnmarked escapes the templates in a value of an env file, except the marked ones.
func escapeUnmarked(value string) string {
	parts := strings.Split(value, templateMark)
	for i := 0; i < len(parts); i += 2 {
		parts[i] = task.Escape(parts[i])
	}
	return strings.Join(parts, "")
}

var (
	bareReferenceRE = regexp.MustCompile(`\$(?:\$|(\w+)|\{(\w+)\})`)
	dotenvErrorRE   = regexp.MustCompile(`^failed to read : (line \d+): (unterminated)?`)
)

// dotenvError replaces an error of the library, which quotes values.
func dotenvError(path string, err error) error {
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		return fmt.Errorf("%s requires the variable %s, which is not set", path, missing.Variable)
	}
	switch match := dotenvErrorRE.FindStringSubmatch(err.Error()); {
	case match == nil:
		return fmt.Errorf("%s has an invalid variable reference: use ${NAME}, ${NAME:-default}, or $$ for a dollar sign", path)
	case match[2] != "":
		return fmt.Errorf("%s has a quote that is never closed", path)
	default:
		return fmt.Errorf("%s of %s is not NAME=value", match[1], path)
	}
}
