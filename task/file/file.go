package file

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dewarhq/dewar/task"
)

// File is a file that was read but whose templates are not bound yet.
type File struct {
	Name string

	// ReadFile reads the files that a process names as env_file, as os.ReadFile does. If it
	// is nil, Bind and Jobs refuse such a process, and Check and Validate do not look at the
	// file.
	ReadFile func(path string) ([]byte, error)

	// Replaced has the variables that were replaced before the text was read. They count as used.
	Replaced []string

	top    *node
	lines  []string
	only   []string // names of the wanted tasks; nil: all
	places []Place  // where the lines come from; nil: from this file
	notes  []note   // warnings and errors of ParseAurora
	apart  bool     // it is one of Aurora's, of which only the wanted entries have to be valid
}

// Only selects some of the file's tasks by the names that Contents.Pick takes. Check,
// Bind and Jobs then return these in the order of names, and only these need values
// for all their variables. The rest of the file must still be valid, unless it is one of
// Aurora's. An unknown name is an error, which is not of type Errors.
func (f *File) Only(names ...string) *File {
	some := *f
	some.only = append([]string{}, names...)
	return &some
}

// Parse reads YAML or JSON, in UTF-8, UTF-16 or UTF-32. The name is used in errors,
// which are of type Errors. Parse finds only errors of syntax; Check and Bind find the
// others.
func Parse(name string, data []byte) (*File, error) {
	f := &File{Name: name}
	source, err := decodeText(data)
	if err != nil {
		return nil, f.named(Errors{*err})
	}
	top, errs, isJSON := fromJSON(source)
	switch {
	case isJSON:
	case strings.HasSuffix(name, ".json"):
		errs = Errors{notJSON(source)}
	default:
		top, errs = fromYAML(source)
	}
	if len(errs) == 0 && (top == nil || top.kind == null) {
		errs = Errors{{Line: 1, Col: 1, Sentence: "there is nothing in this file: write a task, with a list of processes"}}
	}
	if IsPython(name, data) {
		errs = Errors{{Line: 1, Col: 1, Sentence: "this is Python, which is read only on the command line of dewar: dewar convert FILE writes the same in YAML"}}
	}
	if len(errs) > 0 {
		return nil, f.named(errs)
	}
	if isJSON && printedByAurora(top) {
		return ParseAurora(name, []byte(source), nil)
	}
	top.fields = slices.DeleteFunc(top.fields, isExtension)
	f.top, f.lines = top, strings.Split(source, "\n")
	return f, nil
}

// isExtension reports whether a field at the top of a file is ignored. People use such
// fields to hold anchors, as in Compose files.
func isExtension(m member) bool { return strings.HasPrefix(m.key, "x-") }

func errorAfter(text, sentence string) Error {
	return Error{
		Line:     1 + strings.Count(text, "\n"),
		Col:      1 + utf8.RuneCountInString(text[strings.LastIndexByte(text, '\n')+1:]),
		Sentence: sentence,
	}
}

func (f *File) named(errs Errors) error {
	f.place(errs)
	return errs.err()
}

// place sets the places of errors or warnings whose lines are those of the text.
func (f *File) place(errs Errors) {
	for i := range errs {
		e := &errs[i]
		if e.File = f.Name; e.Line <= len(f.places) {
			p := f.places[e.Line-1]
			e.File, e.Line, e.Col = p.File, p.Line, p.Col
		}
	}
}

// Check decodes and validates the whole file. Variables that only a launch binds (the
// task's id, ports, instance, host) may be missing: then their templates stay in the
// tasks' texts, and a number that needs one keeps its default. The error is of type
// Errors.
func (f *File) Check(b task.Bindings) (*Contents, error) {
	return f.read(&decoder{bindings: b, late: true})
}

// Validate is Check, and also verifies that a scheduler accepts each job of the file.
func (f *File) Validate(b task.Bindings) (*Contents, error) {
	return f.read(&decoder{bindings: b, late: true, placed: true})
}

// Bind is Check for a launch: every variable must have a value. The returned tasks can
// be run.
func (f *File) Bind(b task.Bindings) (*Contents, error) { return f.read(&decoder{bindings: b}) }

// Jobs is Check for a scheduler, which gives each instance to an executor as a
// task.Assignment. Texts keep the templates that the executor binds, and the escaped
// ones ({{&x}}). Values that are not texts must not depend on a launch, and every
// entry is a job.
func (f *File) Jobs(b task.Bindings) (*Contents, error) {
	if f.top.kind == object && f.top.field("jobs") == nil {
		return nil, f.named(Errors{{Line: f.top.at.line, Col: f.top.at.col, Sentence: "there are no jobs in this file: a scheduler wants jobs: [...], each with role, environment, cluster and task"}})
	}
	return f.read(&decoder{bindings: b, late: true, again: true})
}

// Keys returns the keys of the file's jobs, whether these are valid or not.
func (f *File) Keys(b task.Bindings) (keys []string) {
	d := &decoder{bindings: b, late: true}
	d.begin(f)
	for _, e := range d.entries(f.top) {
		if e.Job != nil {
			keys = append(keys, e.Job.Key())
		}
	}
	return keys
}

func (d *decoder) begin(f *File) {
	d.dir, d.readFile = filepath.Dir(f.Name), f.ReadFile
	d.lines, d.failed, d.pending, d.unbound = f.lines, make(map[string]bool), make(map[int]map[string]bool), make(map[int]Errors)
}

func (f *File) read(d *decoder) (*Contents, error) {
	f, err := f.runnable(*d)
	if err != nil {
		return nil, err
	}
	d.begin(f)
	for _, name := range slices.Sorted(maps.Keys(d.bindings)) {
		if !utf8.ValidString(d.bindings[name]) {
			d.fail(f.top.at, "the value bound to {{%s}} is not UTF-8", name)
		}
	}
	entries := d.entries(f.top)
	wanted, unknown := f.wanted(entries)
	c := &Contents{}
	variables := make(map[string]bool)
	for _, name := range f.Replaced {
		variables[name] = true
	}
	for i, e := range entries {
		e.imageDefaults(f.top)
		isWanted, l := slices.Contains(wanted, i), d.listen(f.top.follow(e.path))
		for _, port := range e.Task.PublishedPorts() {
			l.served[port] = true
		}
		l.addTo(variables, &e.Task)
		if isWanted {
			d.errs = append(d.errs, d.unbound[i]...)
		}
		if !isWanted && len(d.unbound[i]) > 0 {
			continue // the error may only follow from the missing variables
		}
		problems := e.problems()
		if d.placed && e.Job != nil {
			problems = append(problems, e.Job.Placeable()...)
		}
		d.report(f.top, e.path, problems)
		found := append(warnings(f, e), d.ports(f, e, l)...)
		if isWanted {
			c.Warnings = append(c.Warnings, found...)
		}
	}
	switch {
	case len(d.errs) > 0:
		return nil, f.named(d.errs)
	case unknown != nil:
		return nil, fmt.Errorf("%s: %w", f.Name, unknown)
	}
	for _, i := range wanted {
		c.Entries = append(c.Entries, entries[i].Entry)
	}
	c.Variables = slices.Sorted(maps.Keys(variables))
	for _, n := range f.notes {
		c.Warnings = append(c.Warnings, errorAt(n.at, "%s", n.sentence))
	}
	f.place(c.Warnings)
	c.Warnings = Errors(c.Warnings).sorted()
	return c, nil
}

// wanted returns the indexes of the entries that the caller selected.
func (f *File) wanted(entries []placed) ([]int, error) {
	all := &Contents{}
	for _, e := range entries {
		all.Entries = append(all.Entries, e.Entry)
	}
	var wanted []int
	if f.only == nil {
		for i := range entries {
			wanted = append(wanted, i)
		}
	}
	for _, name := range f.only {
		i, err := all.pick(name)
		if err != nil {
			return nil, err
		}
		wanted = append(wanted, i)
	}
	return wanted, nil
}
