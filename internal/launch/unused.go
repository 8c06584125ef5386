package launch

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// unused returns a warning for each port and binding of the order that is not used; named are the
// variables that are. A port is an error if its name is similar to one in free, the ports without a
// given number: that port would get a random number, and the service could not be found where it
// was expected.
func (o *Request) unused(named, free []string) (warnings []string, err error) {
	var errs []error
	for _, port := range slices.Sorted(maps.Keys(o.Ports)) {
		if slices.Contains(named, task.PortVariable(port)) {
			continue
		}
		if near := task.Nearest(port, free); near != "" {
			errs = append(errs, fmt.Errorf("--port %s=%d: there is no port %s; did you mean %s?", port, o.Ports[port], task.Quote(port), task.Quote(near)))
			continue
		}
		warnings = append(warnings, fmt.Sprintf("--port %s=%d: warning: nothing uses a port %s", port, o.Ports[port], task.Quote(port)))
	}
	return append(warnings, UnusedBindings(o.Bindings, named)...), errors.Join(errs...)
}

// UnusedBindings returns a warning for each binding that is not in named. (A misspelt binding
// leaves another variable without a value, which is an error by itself.)
func UnusedBindings(given map[string]string, named []string) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(named, name) {
			warnings = append(warnings, fmt.Sprintf("--bind %s: warning: nothing uses {{%s}}", name, name))
		}
	}
	return warnings
}
