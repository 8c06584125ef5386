package file

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"

	textutil "github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// File is a file that was read but whose templates are not bound yet.
type File struct {
	Name string

	// Dir is the base of all relative paths in the file. If it is empty, that is the directory of Name.
	Dir string

	// ReadFile reads the files that a task names as env_file or source, as os.ReadFile does. If
	// it is nil, Bind and Jobs reject such a task, and Check and Validate skip the file.
	ReadFile func(path string) ([]byte, error)

	// Stat examines the source of an artifact, as os.Stat does. If it is nil, Bind rejects such an
	// artifact, and Check and Validate assume that the source exists.
	Stat func(path string) (fs.FileInfo, error)

	// LookupEnv supplies the variables that an env_file in the dotenv format refers to, as
	// os.LookupEnv does. If it is nil, only the variables of env files are known.
	LookupEnv func(name string) (string, bool)

	// Replaced lists the variables that were substituted before the text was parsed. They count
	// as used.
	Replaced []string

	top          *node
	values       *member       // the field valuesField, which is not in top; may be nil
	defaults     task.Bindings // its contents
	omitted      *node         // the field omittedField; may be nil
	envFileNames *node         // the field envFileNamesField; may be nil
	source       string
	limits       limits
	only         []string          // names of the selected tasks; nil: all
	places       []Origin          // origin of each line; nil: this file
	notes        []translationNote // warnings and errors of ParseAurora
	isAurora     bool              // in an Aurora file, only the selected entries must be valid
}

// ResolvePath returns the path that a path in the file refers to. See Dir.
func (f *File) ResolvePath(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(cmp.Or(f.Dir, filepath.Dir(f.Name)), path)
}

// isHandwritten reports whether the text is a user's, not a translation or a request to a scheduler.
func (f *File) isHandwritten() bool { return !f.isAurora && f.limits != jobLimits }

// IsAurora reports whether the file was translated from Aurora's or Thermos's format.
func (f *File) IsAurora() bool { return f.isAurora }

// Only selects some of the file's tasks by the names that Contents.Pick takes. Check,
// Bind and Jobs then return these in the order of names, and only these need values
// for all their variables. The rest of the file must still be valid, unless it is one of
// Aurora's. An unknown name is an error, which is not of type Errors.
func (f *File) Only(names ...string) *File {
	subset := *f
	subset.only = append([]string{}, names...)
	return &subset
}

// Parse parses YAML or JSON, in UTF-8 or in UTF-16 with a byte-order mark. The name is used in
// errors, which are of type Errors. Parse finds only syntax errors; Check and Bind find the others.
// All of them reject a file that exceeds a limit on size, depth or count.
func Parse(name string, data []byte) (*File, error) {
	f, err := parse(name, data, fileLimits)
	if err != nil {
		return nil, err
	}
	if err := f.extractDefaults(); err != nil {
		return nil, err
	}
	return f, nil
}

// ParseJob is Parse with the lower limits for a job that is sent to a scheduler. Such a job
// cannot have defaults for its templates.
func ParseJob(name string, data []byte) (*File, error) { return parse(name, data, jobLimits) }

func parse(name string, data []byte, l limits) (*File, error) {
	f := &File{Name: name, limits: l}
	top, isJSON, errs := f.parseTree(data)
	if len(errs) == 0 && (top == nil || top.kind == null) {
		errs = Errors{{Line: 1, Col: 1, Sentence: "the file is empty: expected a task with a list of processes"}}
	}
	if len(data) <= MaxSize && IsPython(name, data) {
		errs = Errors{{Line: 1, Col: 1, Sentence: "Python configurations can be read only by the dewar command: convert the file to YAML with \"dewar convert FILE\""}}
	}
	if len(errs) > 0 {
		return nil, f.fileError(errs)
	}
	if isJSON && isAuroraJSON(top) {
		return parseAurora(name, []byte(f.source), nil, l)
	}
	f.omitted = top.lookup(omittedField)
	f.envFileNames = top.lookup(envFileNamesField)
	top.fields = slices.DeleteFunc(top.fields, isExtension)
	f.top = top
	return f, nil
}

// parseTree sets f.source, and parses it as JSON or YAML. top may be nil if the file is empty.
func (f *File) parseTree(data []byte) (top *node, isJSON bool, errs Errors) {
	if len(data) > MaxSize {
		return nil, false, Errors{tooLargeError("a task file", MaxSize)}
	}
	source, err := decodeText(data)
	if err != nil {
		return nil, false, Errors{*err}
	}
	f.source = source
	top, errs, isJSON = fromJSON(source, f.limits)
	switch {
	case isJSON:
	case strings.HasSuffix(f.Name, ".json"):
		errs = Errors{jsonSyntaxError(source)}
	default:
		top, errs = fromYAML(source, f.limits)
	}
	return top, isJSON, errs
}

// isExtension reports whether a field at the top of a file is ignored. People use such
// fields to hold anchors, as in Compose files.
func isExtension(m member) bool { return strings.HasPrefix(m.key, "x-") }

// decodeText converts a file to valid UTF-8.
func decodeText(data []byte) (string, *Error) {
	const sentence = "invalid encoding: save the file as UTF-8"
	decoded, err := textutil.Decode(data)
	if invalid, ok := errors.AsType[*textutil.EncodingError](err); ok {
		return "", &Error{Line: invalid.Line, Col: invalid.Col, Sentence: sentence}
	}
	if valid, _, err := transform.String(encoding.UTF8Validator, decoded); err != nil {
		return "", new(errorAfter(valid, sentence))
	}
	return decoded, nil
}

func errorAfter(text, sentence string) Error {
	return Error{
		Line:     1 + strings.Count(text, "\n"),
		Col:      1 + utf8.RuneCountInString(text[strings.LastIndexByte(text, '\n')+1:]),
		Sentence: sentence,
	}
}

func (f *File) fileError(errs Errors) error {
	f.setOrigins(errs)
	return errs.err()
}

// setOrigins sets the file name of each error and maps its position to the original source, if
// that is known.
func (f *File) setOrigins(errs Errors) {
	for i := range errs {
		e := &errs[i]
		e.File = f.Name
		if e.Line <= len(f.places) {
			p := f.places[e.Line-1]
			e.File, e.Line, e.Col = p.File, p.Line, p.Col
		}
	}
}

// Check decodes and validates the whole file. Variables that only a launch binds (the task's
// ID, ports, instance, host) may be missing: their templates then stay in the tasks' strings,
// and a number that needs one keeps its default. The error is of type Errors.
func (f *File) Check(b task.Bindings) (*Contents, error) {
	return f.read(checkMode, b)
}

// Validate is Check, and also verifies that a scheduler accepts each job of the file.
func (f *File) Validate(b task.Bindings) (*Contents, error) {
	return f.read(validateMode, b)
}

// Bind is Check for a launch: every variable must have a value. The returned tasks can
// be run.
func (f *File) Bind(b task.Bindings) (*Contents, error) {
	return f.read(bindMode, b)
}

// Jobs is Check for a scheduler, which passes each instance to an executor as a
// task.Assignment. Strings keep the templates that the executor binds, and the escaped ones
// ({{&x}}). Other values must not depend on a launch, and every entry must be a job.
func (f *File) Jobs(b task.Bindings) (*Contents, error) {
	if f.top.kind == object && f.top.field("jobs") == nil && !isBareJob(f.top) {
		message := noJobsMessage
		if f.top.field("processes") == nil && f.top.field("task") == nil && f.top.field("tasks") == nil {
			message = "the file has no jobs, and is not in Dewar's format; " + migrationHint
		}
		return nil, f.fileError(Errors{errorAt(f.top.pos, "%s", message)})
	}
	return f.read(jobsMode, b)
}

const noJobsMessage = `the file has no jobs; to run its task on a cluster, put it below these lines:
  jobs:
    - role: www
      environment: dev
      service: true # omit this for a batch job
      task:
        resources: {cpu: 0.5, ram: 128MB}`

// Keys returns the keys of the file's jobs, whether these are valid or not.
func (f *File) Keys(b task.Bindings) (keys []string) {
	d := newDecoder(f, checkMode, b)
	d.namesOnly = true
	for _, e := range d.entries(f.top) {
		if e.Job != nil {
			keys = append(keys, e.Job.Key())
		}
	}
	return keys
}

func (f *File) read(mode decodeMode, given task.Bindings) (*Contents, error) {
	f, err := f.selectAuroraEntries(mode, given)
	if err != nil {
		return nil, err
	}
	d := newDecoder(f, mode, given)
	d.checkBindings(f.top)
	entries := d.entries(f.top)
	if d.stopped() {
		return nil, f.fileError(d.errs)
	}
	selected, selectErr := f.selectedIndexes(entries)
	variables, warnings := f.checkEntries(d, entries, selected)
	switch {
	case len(d.errs) > 0:
		return nil, f.fileError(d.errs)
	case selectErr != nil:
		return nil, fmt.Errorf("%s: %w", f.Name, selectErr)
	}
	for _, n := range f.notes {
		warnings = append(warnings, errorAt(n.pos, "%s", n.message))
	}
	f.setOrigins(warnings)
	c := &Contents{Variables: variables, Defaults: f.usedDefaults(given, variables), Warnings: warnings.sorted()}
	for _, i := range selected {
		f.recordOmitted(&entries[i])
		f.recordEnvFileNames(&entries[i].Entry, d.envFileNames[i])
		c.Entries = append(c.Entries, entries[i].Entry)
		if f.specifiesWatch(entries[i]) {
			c.ExplicitWatch = append(c.ExplicitWatch, entries[i].Job)
		}
	}
	return c, nil
}

// checkBindings rejects bound values that JSON cannot represent.
func (d *decoder) checkBindings(top *node) {
	for _, name := range slices.Sorted(maps.Keys(d.bindings)) {
		if !utf8.ValidString(d.bindings[name]) {
			d.fail(top.pos, "the value bound to {{%s}} is not valid UTF-8", name)
		}
	}
}

// checkEntries validates the decoded entries and adds their errors to d. It returns the sorted
// names of the variables that any entry uses, and the warnings of the selected entries.
func (f *File) checkEntries(d *decoder, entries []locatedEntry, selected []int) ([]string, Errors) {
	isSelected := make([]bool, len(entries))
	for _, i := range selected {
		isSelected[i] = true
	}
	variables := make(map[string]bool)
	for _, name := range f.Replaced {
		variables[name] = true
	}
	var warnings Errors
	for i, e := range entries {
		if d.stopped() {
			break
		}
		e.applyImageDefaults(f.top)
		usage := d.scanPorts(f.top.follow(e.path))
		for _, port := range append(e.Task.PublishedPorts(), e.Task.FixedPortNames()...) {
			usage.served[port] = true
		}
		usage.addTo(variables, &e.Task)
		d.checkStorageUses(i, &e.Task)
		d.report(f.top, e.path, d.checkLocalArtifacts(e, isSelected[i]))
		if isSelected[i] {
			d.reportUnbound(i)
		} else if len(d.unbound[i]) > 0 {
			continue // errors may be caused by the missing variables alone
		}
		found := f.checkEntry(d, e, usage)
		if isSelected[i] && !warnings.full() {
			warnings = slices.Concat(warnings, found, d.warnings[i])
		}
	}
	return slices.Sorted(maps.Keys(variables)), warnings
}

// checkEntry adds the errors of one entry to d and returns its warnings.
func (f *File) checkEntry(d *decoder, e locatedEntry, usage *portUsage) []Error {
	problems := append(e.problems(), f.ambiguities(e, d.mode)...)
	if d.mode == validateMode && e.Job != nil {
		problems = append(problems, e.Job.ValidateForScheduler()...)
		if len(problems) == 0 { // an invalid character is reported only once
			problems = newKeyProblems(e.Job)
		}
	}
	d.report(f.top, e.path, problems)
	return append(entryWarnings(f, e), d.checkPorts(f, e, usage)...)
}

// newKeyProblems returns the problems for which a scheduler rejects the key of a job that it does
// not have yet.
func newKeyProblems(j *task.Job) (problems task.Problems) {
	check := func(field, value string) {
		if err := task.CheckKeyPart(value); err != nil {
			problems = append(problems, task.Problem{Path: task.Path{field}, Sentence: fmt.Sprintf("invalid job %s %s: %v", field, task.Quote(value), err)})
		}
	}
	check("role", j.Role)
	check("environment", j.Environment)
	check("name", j.Name)
	return problems
}

// selectedIndexes returns the indexes of the entries that the caller selected.
func (f *File) selectedIndexes(entries []locatedEntry) ([]int, error) {
	all := &Contents{}
	for _, e := range entries {
		all.Entries = append(all.Entries, e.Entry)
	}
	var selected []int
	if f.only == nil {
		for i := range entries {
			selected = append(selected, i)
		}
	}
	for _, name := range f.only {
		i, err := all.pick(name)
		if err != nil {
			return nil, err
		}
		selected = append(selected, i)
	}
	return selected, nil
}
