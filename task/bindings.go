package task

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Bindings are the values of template variables, by full name: "profile.x",
// "thermos.ports[http]".
type Bindings map[string]string

// These variables are bound when a task is launched, not by the person who writes or
// checks the file.
const (
	TaskIDVariable   = "thermos.task_id"
	InstanceVariable = "mesos.instance"
	HostnameVariable = "mesos.hostname"
)

// AddressVariable is the IP address of the agent. Like the variables of storage, it is bound at
// launch only if the user has not bound it, because these names were not always reserved.
const AddressVariable = "task.address"

// SandboxVariable is the absolute path of the task's sandbox. As with AddressVariable, a value from
// the user takes precedence.
const SandboxVariable = "task.sandbox"

// storageScope precedes the name of a storage entry in the variable that holds its path.
const storageScope = "storage."

// StorageOf returns the name of the storage entry that a variable stands for, or "" if it stands
// for none.
func StorageOf(variable string) string {
	if name, ok := strings.CutPrefix(variable, storageScope); ok && CheckStorageName(name) == nil {
		return name
	}
	return ""
}

// isHostVariable reports whether a variable is bound by AddHost or AddSandbox.
func isHostVariable(variable string) bool {
	return variable == AddressVariable || variable == SandboxVariable || StorageOf(variable) != ""
}

// AddHost binds the host's address and the paths of storage, which are keyed by name. It keeps
// existing values.
func (b Bindings) AddHost(address string, storagePaths map[string]string) {
	b.addIfUnbound(AddressVariable, address)
	for name, path := range storagePaths {
		b.addIfUnbound(storageScope+name, path)
	}
}

// AddSandbox binds the path of the task's sandbox. It keeps an existing value.
func (b Bindings) AddSandbox(path string) { b.addIfUnbound(SandboxVariable, path) }

func (b Bindings) addIfUnbound(variable, value string) {
	if _, bound := b[variable]; !bound && value != "" {
		b[variable] = Escape(value)
	}
}

// startsWithSandbox reports whether a path begins with {{task.sandbox}}, and will thus be absolute
// once a launch has bound it.
func startsWithSandbox(path string) bool {
	start, end := nextTemplate(path, 0)
	return start == 0 && strings.Trim(path[2:end-2], " ") == SandboxVariable
}

// PortVariable returns the variable of a named port.
func PortVariable(port string) string { return "thermos.ports[" + port + "]" }

// PortOf returns the name of the port that a variable stands for, or "" if it stands
// for none.
func PortOf(variable string) string {
	if port, ok := strings.CutPrefix(variable, "thermos.ports["); ok {
		return strings.TrimSuffix(port, "]")
	}
	return ""
}

// IsLaunchVariable reports whether a variable is bound only when a task is launched.
func IsLaunchVariable(variable string) bool {
	return PortOf(variable) != "" || slices.Contains(launchVariables, variable) || isHostVariable(variable)
}

var launchVariables = []string{TaskIDVariable, InstanceVariable, HostnameVariable}

// AllBindings returns the bindings that were given for the launch and those that the launch
// itself binds, except those of AddHost and AddSandbox. Reading the task's file with all of them
// gives the same task again.
func (l *Launch) AllBindings() Bindings {
	b := Bindings{}
	maps.Copy(b, l.Bindings)
	for port, number := range l.Ports {
		b[PortVariable(port)] = strconv.Itoa(number)
	}
	b[TaskIDVariable] = l.ID
	b[InstanceVariable] = strconv.Itoa(l.Instance)
	b[HostnameVariable] = l.Hostname
	return b
}

// CheckBinding returns an error if name is not a variable that a user may bind.
func CheckBinding(name string) error {
	switch {
	case !isVariable(name):
		return fmt.Errorf("invalid variable name %s: use letters, digits, - and _, with dots or [brackets] between parts (examples: profile.port, size[small])", Quote(name))
	case isReserved(name):
		return fmt.Errorf("cannot bind %s: thermos and mesos variables are set at launch", Quote(name))
	}
	return nil
}

func isReserved(name string) bool {
	scope := name[:len(name)-len(strings.TrimLeft(name, wordChars))]
	return scope == "thermos" || scope == "mesos"
}

// unboundMessage returns the error message for a variable that has no value.
func (b Bindings) unboundMessage(name string) string {
	storage := StorageOf(name)
	if IsLaunchVariable(name) && storage == "" {
		return fmt.Sprintf("{{%s}} is not bound until the task is launched", name)
	}
	if isReserved(name) {
		known := append(slices.Clone(launchVariables), PortVariable("NAME"))
		if port := strings.Index(name, "["); port >= 0 {
			known = append(known, PortVariable(strings.Trim(name[port:], "[]")))
		}
		return fmt.Sprintf("unknown variable {{%s}}%s (built-in variables: %s)", name, didYouMean(name, known), strings.Join(known[:4], ", "))
	}
	hint := fmt.Sprintf("; use --bind %s=VALUE or --bind-file FILE, or write {{&%s}} for literal text", name, name)
	if suggestion := didYouMean(name, slices.Sorted(maps.Keys(b))); suggestion != "" {
		hint = suggestion + " Otherwise," + hint[1:]
	} else if builtIn := nearestBuiltIn(name); builtIn != "" && builtIn != name {
		hint = fmt.Sprintf("; did you mean {{%s}}? Otherwise,%s", builtIn, hint[1:])
	}
	if storage != "" {
		hint = ", and the task has no storage named " + Quote(storage) + hint
	}
	return fmt.Sprintf("{{%s}} is not bound%s", name, hint)
}

const wordChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

// isVariable reports whether a name has the form word(.word|[key])*, where a word does
// not begin with a digit or a dash.
func isVariable(name string) bool {
	rest, ok := cutWord(name)
	for ok && rest != "" {
		switch rest[0] {
		case '.':
			rest, ok = cutWord(rest[1:])
		case '[':
			key := strings.TrimLeft(rest[1:], wordChars+".")
			ok = len(key) < len(rest)-1 && strings.HasPrefix(key, "]")
			rest = strings.TrimPrefix(key, "]")
		default:
			ok = false
		}
	}
	return ok
}

func cutWord(text string) (rest string, ok bool) {
	rest = strings.TrimLeft(text, wordChars)
	return rest, len(rest) < len(text) && !strings.ContainsRune("0123456789-", rune(text[0]))
}
