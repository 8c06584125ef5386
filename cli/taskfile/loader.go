package taskfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/taskfile/aurorafile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// Loader parses the task files of one command. It reads each file only once, including those that
// tasks refer to, because a file may be a pipe, or may change while the command runs.
type Loader struct {
	IO         *cmdio.IOStreams // stderr receives what Python files print
	Python     string           // interpreter for Aurora files; "" means python3
	AuroraJSON bool             // treat every file as Aurora's JSON format
	AnySuffix  bool             // a file may be Python unless its name says YAML or JSON

	files map[string]fileContents // by path
}

type fileContents struct {
	data []byte
	err  error
}

// readFile returns the result of the first safefile.ReadLimited of a path.
func (l *Loader) readFile(path string, limit int64) ([]byte, error) {
	contents, found := l.files[path]
	if !found {
		contents.data, contents.err = safefile.ReadLimited(path, limit)
		if l.files == nil {
			l.files = make(map[string]fileContents)
		}
		l.files[path] = contents
	}
	return contents.data, contents.err
}

// Load reads and parses a file. Its errors are usage errors.
func (l *Loader) Load(path string, bindings map[string]string) (*file.File, error) {
	data, err := l.readFile(path, file.MaxSize)
	if err != nil {
		return nil, cmdio.UsageError(fmt.Errorf("read task file: %w", err))
	}
	f, err := l.Parse(path, data, bindings)
	if err != nil {
		return nil, cmdio.UsageError(err)
	}
	return f, nil
}

// Parse parses the contents of a file. Aurora files are evaluated by Python, which applies
// bindings by Aurora's rules.
func (l *Loader) Parse(path string, data []byte, bindings map[string]string) (f *file.File, err error) {
	switch {
	case l.AuroraJSON:
		f, err = file.ParseAurora(path, data, nil)
	case file.IsPython(path, data), l.AnySuffix && mayBePython(path) && file.IsPython(path+".aurora", data):
		python := aurorafile.Python{Program: l.Python, Out: l.IO.ErrOut}
		f, err = python.Parse(path, data, bindings)
	default:
		f, err = file.Parse(path, data)
	}
	if err != nil {
		return nil, err
	}
	f.Dir = baseDir(path)
	f.ReadFile = func(path string) ([]byte, error) { return l.readFile(path, file.MaxEnvFileSize) }
	f.Stat = os.Stat
	f.LookupEnv = os.LookupEnv
	return f, nil
}

// mayBePython reports whether the name of a file specifies no other format.
func mayBePython(path string) bool {
	return !slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// ParseBindings parses the NAME=VALUE arguments of --bind.
func ParseBindings(args []string) (map[string]string, error) {
	bindings := map[string]string{}
	var errs []error
	for _, arg := range args {
		name, value, found := strings.Cut(arg, "=")
		_, duplicate := bindings[name]
		_, nestingErr := task.CheckNesting(value)
		switch err := task.CheckBinding(name); {
		case !found:
			errs = append(errs, fmt.Errorf("invalid --bind %s: expected NAME=VALUE", task.Quote(arg)))
		case err != nil:
			errs = append(errs, fmt.Errorf("invalid --bind %s: %w", task.Quote(arg), err))
		case duplicate:
			errs = append(errs, fmt.Errorf("invalid --bind %s: duplicate name", task.Quote(arg)))
		case nestingErr != nil:
			errs = append(errs, fmt.Errorf("invalid --bind %s: %w", task.Quote(arg), nestingErr))
		default:
			bindings[name] = value
		}
	}
	return bindings, errors.Join(errs...)
}
