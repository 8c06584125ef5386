package launch

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// checkUnused returns a warning for each port and binding in the request that is not among the
// used variables. An unused port is an error if its name resembles one in free, the dynamically
// allocated ports: the intended port would get a random number, and the service would be
// unreachable at the expected one.
func (r *Request) checkUnused(used *file.Contents, free []string) (warnings []string, err error) {
	var errs []error
	for _, port := range slices.Sorted(maps.Keys(r.Ports)) {
		if slices.Contains(used.Variables, task.PortVariable(port)) {
			continue
		}
		if near := task.Nearest(port, free); near != "" {
			errs = append(errs, fmt.Errorf("--port %s=%d: unknown port %s; did you mean %s?", port, r.Ports[port], task.Quote(port), task.Quote(near)))
			continue
		}
		warnings = append(warnings, fmt.Sprintf("--port %s=%d: warning: port %s is not used", port, r.Ports[port], task.Quote(port)))
	}
	unused, err := CheckBindings(r.Bindings, r.BindingFiles, used)
	return append(warnings, unused...), errors.Join(append(errs, err)...)
}

// CheckBindings looks for misspelled names among the bindings that a file does not use. files is
// as Request.BindingFiles. A typo normally leaves a variable unbound, so an unused --bind is only a
// warning. It is an error if a default or a value from a file may have taken its place. An unused value
// in a file is a warning if a default applies, or if it is in a map that is used as text.
func CheckBindings(bindings, files map[string]string, used *file.Contents) (warnings []string, err error) {
	var errs []error
	usedFromFiles := slices.DeleteFunc(slices.Clone(used.Variables), func(name string) bool { return files[name] == "" })
	for _, name := range usedFromFiles {
		if _, bound := bindings[name]; !bound {
			errs = append(errs, fmt.Errorf(`%s: the value of %s must be text: quote it, or write "" for an empty value`, files[name], name))
		}
	}
	unused := map[string][]string{} // by file
	for _, name := range slices.Sorted(maps.Keys(bindings)) {
		if slices.Contains(used.Variables, name) {
			continue
		}
		if path := files[name]; path != "" {
			if similar := similarVariable(name, used.Defaults); similar != "" {
				errs = append(errs, fmt.Errorf("%s: {{%s}} is not used, and {{%s}} has its default; correct the name, or also set %[3]s", path, name, similar))
			}
			if len(used.Defaults) > 0 || slices.ContainsFunc(used.Variables, func(v string) bool { return strings.HasPrefix(name, v+".") }) {
				unused[path] = append(unused[path], name)
			}
			continue
		}
		switch similar := similarVariable(name, slices.Concat(used.Defaults, usedFromFiles)); {
		case similar != "":
			errs = append(errs, fmt.Errorf("--bind %s: {{%[1]s}} is not used; did you mean %s?", name, task.Quote(similar)))
		case len(used.Defaults) > 0:
			errs = append(errs, fmt.Errorf("--bind %s: {{%[1]s}} is not used, and defaults apply to %s; correct the name, or remove the flag", name, strings.Join(used.Defaults, ", ")))
		default:
			warnings = append(warnings, fmt.Sprintf("--bind %s: warning: {{%[1]s}} is not used", name))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(unused)) {
		warning := fmt.Sprintf("%s: warning: unused values: %s", path, strings.Join(unused[path], ", "))
		if len(used.Defaults) > 0 {
			warning += "; defaults apply to " + strings.Join(used.Defaults, ", ")
		}
		warnings = append(warnings, warning)
	}
	return warnings, errors.Join(errs...)
}

// similarVariable returns the candidate from which name differs by a typo, an abbreviation or its
// nesting, or "".
func similarVariable(name string, candidates []string) string {
	for _, c := range candidates {
		if strings.HasSuffix(name, "."+c) || strings.HasSuffix(c, "."+name) || abbreviates(name, c) || abbreviates(c, name) {
			return c
		}
	}
	return task.Nearest(name, candidates)
}

// abbreviates reports whether short is long without the end of its last word, as env is for
// environment. In contrast, image and image_tag name different things.
func abbreviates(short, long string) bool {
	const minLength = 3
	rest, found := strings.CutPrefix(long, short)
	return found && len(short) >= minLength && strings.TrimFunc(rest, unicode.IsLower) == ""
}
