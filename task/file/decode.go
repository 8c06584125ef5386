package file

import (
	"io/fs"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// decodeMode identifies the method of File for which a decoder works.
type decodeMode int

const (
	bindMode     decodeMode = iota // for a launch: every variable must have a value
	checkMode                      // variables that a launch binds may be missing
	validateMode                   // like checkMode, and a scheduler must accept the jobs
	jobsMode                       // for a scheduler: strings will be expanded again at launch
)

// onlyChecks reports whether the result is not going to be run, so that files which cannot be read
// may be skipped.
func (m decodeMode) onlyChecks() bool { return m == checkMode || m == validateMode }

// decoder turns nodes into values and collects the errors. A field with an error keeps
// its default.
type decoder struct {
	mode           decodeMode
	bindings       task.Bindings
	namesOnly      bool // the caller ignores errors, so decoding continues however many there are
	handwritten    bool // see File.isHandwritten
	isAurora       bool // see File.IsAurora
	source         *source
	budget         budget
	resolvePath    func(path string) string
	readFile       func(path string) ([]byte, error)
	stat           func(path string) (fs.FileInfo, error)
	lookupEnv      func(name string) (string, bool)
	envFiles       map[string]*envFileContents // by path, as written
	fileContents   map[*node]fileContent       // by item of files, and by fileContent.text
	taskEnv        map[int]map[string]string   // by entry: the task's env and env_file
	envFileNames   map[int]map[string]bool     // by entry: the variables from an env_file
	localArtifacts map[int]map[int]string      // by entry: Entry.ArtifactSources
	warnings       map[int]Errors              // by entry
	path           task.Path
	errs           Errors
	unbound        map[int][]unboundVariable // by entry: variables without a value; errors only if the entry is selected
	failed         map[string]bool           // true: the value at this path is invalid; false: something inside it is
	failures       int                       // number of failures
	pending        map[int]map[string]bool   // by entry: missing launch variables
	storageUses    map[int][]unboundVariable // by entry: templates that require storage of their name
	deferredUses   int                       // number of uses of a missing launch variable
}

// newDecoder returns a decoder that reads f once. The file's defaults supplement bindings.
func newDecoder(f *File, mode decodeMode, bindings task.Bindings) *decoder {
	return &decoder{
		mode:           mode,
		bindings:       f.withDefaults(bindings),
		isAurora:       f.isAurora,
		handwritten:    f.isHandwritten(),
		source:         newSource(f.source),
		budget:         budget{limits: f.limits},
		resolvePath:    f.ResolvePath,
		readFile:       f.ReadFile,
		stat:           f.Stat,
		lookupEnv:      f.LookupEnv,
		envFiles:       make(map[string]*envFileContents),
		fileContents:   make(map[*node]fileContent),
		taskEnv:        make(map[int]map[string]string),
		envFileNames:   make(map[int]map[string]bool),
		localArtifacts: make(map[int]map[int]string),
		warnings:       make(map[int]Errors),
		unbound:        make(map[int][]unboundVariable),
		failed:         make(map[string]bool),
		pending:        make(map[int]map[string]bool),
		storageUses:    make(map[int][]unboundVariable),
	}
}

// unboundVariable is a template without a value in a scalar.
type unboundVariable struct {
	node *node
	task.Unbound
}

func (d *decoder) fail(pos position, format string, args ...any) {
	d.errs.add(pos, format, args...)
	d.markFailed()
}

// warn adds a warning to the current entry.
func (d *decoder) warn(pos position, format string, args ...any) {
	warnings := d.warnings[d.currentEntry()]
	warnings.add(pos, format, args...)
	d.warnings[d.currentEntry()] = warnings
}

// stopped reports whether decoding has ended early, because of a limit or too many errors.
func (d *decoder) stopped() bool { return d.budget.exceeded() || d.errs.full() && !d.namesOnly }

// spend charges the expansion of n to the budget, and reports whether it is within the limits.
func (d *decoder) spend(n *node, values, bytes int) bool {
	if d.budget.exceeded() {
		return false
	}
	err := d.budget.spend(values, bytes)
	if err != nil {
		d.fail(n.pos, "%s", err)
	}
	return err == nil
}

// reportUnbound turns the unbound variables of an entry into errors.
func (d *decoder) reportUnbound(entry int) {
	for _, u := range d.unbound[entry] {
		d.addAtTemplate(u.node, u.Offset, u.Reason)
	}
}

// addAtTemplate adds an error at the template that starts at an offset in a scalar.
func (d *decoder) addAtTemplate(n *node, offset int, message string) {
	if !d.errs.full() {
		d.errs.add(d.source.locate(n, offset), "%s%s", message, d.templateHint(n, offset))
	}
}

// markFailed records that the value at the current path could not be decoded.
func (d *decoder) markFailed() {
	d.failures++
	if d.errs.full() {
		return
	}
	for i := 1; i < len(d.path); i++ {
		path := d.path[:i].String()
		if _, known := d.failed[path]; !known {
			d.failed[path] = false
		}
	}
	if len(d.path) > 0 {
		d.failed[d.path.String()] = true
	}
}

// failField records an error in a field of n, which is the node at the current path.
func (d *decoder) failField(n *node, name, format string, args ...any) {
	d.descend(name, func() { d.fail(n.positionOf(task.Path{name}), format, args...) })
}

// descend calls decode with step appended to the current path, unless decoding has stopped.
func (d *decoder) descend(step any, decode func()) {
	if d.stopped() {
		return
	}
	d.path = append(d.path, step)
	decode()
	d.path = d.path[:len(d.path)-1]
}

// subject names the current value for an error: max_failures, order[2].
func (d *decoder) subject() string {
	for i := len(d.path) - 1; i >= 0; i-- {
		if _, ok := d.path[i].(string); ok {
			return d.path[i:].String()
		}
	}
	return "the value"
}

// text returns a scalar with its templates expanded. ok is false if there is no
// scalar, or if it needs a variable that only a launch binds.
func (d *decoder) text(n *node, expected string) (text string, ok bool) {
	if n.kind != scalar {
		d.fail(n.pos, "%s must be %s, not %s%s", d.subject(), expected, n.kind, trailingColonHint(n))
		return "", false
	}
	if !d.spend(n, 1+strings.Count(n.text, "{{"), len(n.text)) {
		return "", false
	}
	bindings := d.bindings.WithShortNames(n.text)
	if !d.spend(n, 0, bindings.InsertedSize(n.text)) {
		return "", false
	}
	if offset, err := task.CheckNesting(n.text); err != nil {
		d.addAtTemplate(n, offset, err.Error())
		d.markFailed()
		return "", false
	}
	expand := bindings.Expand
	if d.mode == jobsMode {
		expand = bindings.ExpandPartial
	}
	text, unbound := expand(n.text)
	for _, u := range unbound {
		switch {
		case d.mode != bindMode && task.IsLaunchVariable(u.Variable):
			d.deferVariable(u.Variable)
			if entry := d.currentEntry(); task.StorageOf(u.Variable) != "" {
				d.storageUses[entry] = append(d.storageUses[entry], unboundVariable{n, u})
			}
		case u.Variable != "":
			if entry := d.currentEntry(); len(d.unbound[entry]) <= task.MaxErrors {
				d.unbound[entry] = append(d.unbound[entry], unboundVariable{n, u})
			}
			d.markFailed()
		default:
			d.addAtTemplate(n, u.Offset, u.Reason)
			d.markFailed()
		}
	}
	return text, len(unbound) == 0
}

// forScheduler reports whether the current value must be acceptable to a scheduler.
func (d *decoder) forScheduler() bool {
	inJob := len(d.path) > 0 && d.path[0] == "jobs"
	return d.mode == jobsMode || (d.mode == validateMode && inJob)
}

// currentEntry returns the index of the entry that is being decoded.
func (d *decoder) currentEntry() int {
	if len(d.path) > 1 && (d.path[0] == "jobs" || d.path[0] == "tasks") {
		entry, _ := d.path[1].(int)
		return entry
	}
	return 0
}

// checkStorageUses counts the variable of storage that an entry does not have as unbound.
func (d *decoder) checkStorageUses(entry int, t *task.Task) {
	for _, u := range d.storageUses[entry] {
		if !slices.ContainsFunc(t.Storage, func(s task.Storage) bool { return s.Name == task.StorageOf(u.Variable) }) {
			d.unbound[entry] = append(d.unbound[entry], u)
		}
	}
}

// deferVariable records that the current entry needs a variable that a launch binds.
func (d *decoder) deferVariable(variable string) {
	d.deferredUses++
	entry := d.currentEntry()
	if d.pending[entry] == nil {
		d.pending[entry] = make(map[string]bool)
	}
	d.pending[entry][variable] = true
}
