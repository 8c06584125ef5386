package config

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// TaskDefaultsFile holds the host's task defaults. It is read by supervisors and by the
// programs that launch tasks.
const TaskDefaultsFile = "/etc/dewar/executor.yaml"

// Option is one setting of a program.
type Option struct {
	Name     string // name of the flag, without --
	Repeated bool   // repeatable: Set is called once per value
	Given    bool   // already set by a source with higher priority
	Set      func(value string) error
}

// Variable returns the environment variable for an option.
func Variable(name string) string {
	return "DEWAR_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// Load reads the file at path. If other users can modify it, the error matches ErrUntrusted and
// no entries are returned.
func Load(path string) (File, error) {
	f, err := safefile.OpenInput(path)
	if errors.Is(err, fs.ErrNotExist) {
		return File{Path: path}, err
	}
	if err != nil {
		return File{Path: path}, fmt.Errorf("read settings: %w", err)
	}
	defer f.Close()
	var text []byte
	info, err := f.Stat()
	if err == nil {
		err = checkTrusted(path, info)
	}
	if err == nil {
		text, err = safefile.ReadAllLimited(f, safefile.MaxConfigSize)
	}
	if err != nil {
		return File{Path: path}, fmt.Errorf("read settings from %s: %w", path, err)
	}
	return Parse(path, string(text))
}

// FromEnvironment sets the options that are not yet given from environ (NAME=value) and marks
// them as given. Empty variables are ignored. The error lists every invalid value.
func FromEnvironment(options []Option, environ []string) error {
	env := make(map[string]string)
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		env[name] = value
	}
	var errs []error
	for i, o := range options {
		variable := Variable(o.Name)
		value := env[variable]
		if value == "" || o.Given {
			continue
		}
		options[i].Given = true
		if err := o.Set(value); err != nil {
			errs = append(errs, InvalidValue(variable, value, err))
		}
	}
	return errors.Join(errs...)
}

// FromFile sets the options that are not yet given from f. The error lists every invalid entry;
// valid entries are still applied.
func FromFile(options []Option, f File) error {
	var names []string
	for _, o := range options {
		names = append(names, o.Name)
	}
	var errs []error
	for _, e := range f.Entries {
		i := slices.Index(names, e.Name)
		switch {
		case i < 0:
			hint := ""
			if n := task.Nearest(e.Name, names); n != "" {
				hint = "; did you mean " + n + "?"
			}
			errs = append(errs, f.errorf(e.Line, "unknown setting %s%s", task.Quote(e.Name), hint))
		case !options[i].Given:
			errs = append(errs, f.set(options[i], e))
		}
	}
	return errors.Join(errs...)
}

// InvalidValue returns the error for a value that a flag, variable or setting rejected.
func InvalidValue(name, value string, reason error) error {
	return fmt.Errorf("invalid %s %s: %w", name, task.Quote(text.RedactWebhooks(value)), reason)
}

// set sets an option to the values of an entry.
func (f File) set(o Option, e Entry) error {
	if len(e.Values) != 1 && !o.Repeated {
		return f.errorf(e.Line, "%s must be a single value, not a list", e.Name)
	}
	for _, v := range e.Values {
		if err := o.Set(v); err != nil {
			return f.errorf(e.Line, "%w", InvalidValue(e.Name, v, err))
		}
	}
	return nil
}
