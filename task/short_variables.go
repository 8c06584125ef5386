package task

import (
	"maps"
	"strings"
)

// These are short names for launch variables. Users may bind them, so they are not reserved.
const (
	shortInstanceVariable = "task.instance"
	shortPortScope        = "ports."
)

// WithShortNames returns b with a binding for each short name that text uses and b does not bind:
// {{ports.NAME}} stands for {{thermos.ports[NAME]}}, and {{task.instance}} for {{mesos.instance}}.
// Expanding text then leaves only the long names, which every executor knows. b is not modified.
func (b Bindings) WithShortNames(text string) Bindings {
	var extended Bindings
	for variable := range b.Variables(text) {
		long := longVariable(variable)
		if _, bound := b[variable]; bound || long == "" {
			continue
		}
		if extended == nil {
			extended = Bindings{}
			maps.Copy(extended, b)
		}
		extended[variable] = "{{" + long + "}}"
	}
	if extended == nil {
		return b
	}
	return extended
}

// longVariable returns the launch variable for which a short name stands, or "".
func longVariable(name string) string {
	if name == shortInstanceVariable {
		return InstanceVariable
	}
	if port, ok := strings.CutPrefix(name, shortPortScope); ok && isVariable(PortVariable(port)) && !strings.Contains(port, "]") {
		return PortVariable(port)
	}
	return ""
}

// nearestBuiltIn returns the built-in variable that a name is probably a misspelling of, or "".
func nearestBuiltIn(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune(".[]", r) })
	if n := len(words); n > 1 && Nearest(words[n-2], []string{"ports"}) != "" {
		return shortPortScope + words[n-1]
	}
	builtIn := append([]string{shortInstanceVariable, SandboxVariable}, launchVariables...)
	for _, variable := range builtIn {
		if strings.HasSuffix(variable, "."+strings.ReplaceAll(name, ".", "_")) { // the scope is missing
			return variable
		}
	}
	return Nearest(name, builtIn)
}
