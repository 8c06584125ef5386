package file

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Entry is one task of a file. Where a default has changed in 0.16 or later, it has the old one;
// see WithNewDefaults.
type Entry struct {
	Job   *task.Job // nil if the task was written without one
	Task  task.Task
	Ports []string // sorted names of the ports that a launch has to allocate; excludes the fixed ones in Task.Ports

	Aurora  bool // the file is Aurora's or Thermos's, or the job follows Aurora's conventions
	Unnamed bool // the task has no name in the file, so Task.Name is its first process's name

	// NeedsSandbox is true if the task uses task.SandboxVariable, and neither the bindings nor the
	// file's defaults give it a value. A launch then has to bind it.
	NeedsSandbox bool

	// ArtifactSources holds the absolute path of each local artifact, by its index in
	// Task.Artifacts. The URL of such an artifact is only a label. A job has none.
	ArtifactSources map[int]string

	Omitted map[string]bool // see task.Job.Omitted

	EnvFileNames []string // see task.Job.EnvFileNames
}

// Name returns the name by which the entry is selected: the job's, or else the task's.
func (e *Entry) Name() string {
	if e.Job != nil {
		return e.Job.Name
	}
	return e.Task.Name
}

// matches reports whether a name selects the entry, whose full name is key.
func (e *Entry) matches(name, key string) bool {
	if e.Job == nil {
		return name == key
	}
	if e.Job.Cluster == "" && strings.Count(name, "/") == 3 { // the job is for any cluster
		_, name, _ = strings.Cut(name, "/")
	}
	return strings.HasSuffix("/"+key, "/"+name)
}

// Contents holds the tasks of a file in file order, or only those that File.Only selects. A
// file has at least one task.
type Contents struct {
	Entries   []Entry
	Variables []string // sorted names of all variables that the file uses, bound or not
	Warnings  []Error  // sorted by position

	ExplicitWatch []*task.Job // the jobs that specify update_config.watch, instead of leaving it to its default

	Defaults []string // the variables whose value is the file's default
}

// Pick returns the task with this name, or the job with this key. Leading parts of the key may
// be omitted. An empty name is allowed if there is only one entry.
func (c *Contents) Pick(name string) (*Entry, error) {
	i, err := c.pick(name)
	if err != nil {
		return nil, err
	}
	return &c.Entries[i], nil
}

func (c *Contents) pick(name string) (picked int, err error) {
	var found, names []string
	for i := range c.Entries {
		e := &c.Entries[i]
		key := e.Name()
		if e.Job != nil {
			key = e.Job.Key()
		}
		names = append(names, key)
		if name == "" || e.matches(name, key) {
			picked = i
			found = append(found, key)
		}
	}
	switch {
	case len(found) == 1:
		return picked, nil
	case name == "":
		return 0, fmt.Errorf("the file has %d tasks: select one with --task NAME (%s)", len(names), listNames(names))
	case len(found) > 1:
		return 0, fmt.Errorf("the file has %d jobs named %s: select one with --task KEY (%s)", len(found), task.Quote(name), listNames(found))
	}
	return 0, fmt.Errorf("the file has no task named %s (available: %s)", task.Quote(name), listNames(names))
}

func listNames(names []string) string {
	return task.TruncateMessage(strings.Join(names, ", "))
}

// locatedEntry is an entry and its path in the file.
type locatedEntry struct {
	Entry
	path task.Path
}

// entries decodes a file in any of its forms.
func (d *decoder) entries(top *node) []locatedEntry {
	var doc document
	if top.kind != object {
		d.fail(top.pos, "the file contains %s, not a task: expected a map with fields such as name and processes", top.kind)
		return nil
	}
	if isBareJob(top) {
		d.fail(top.pos, `the file is a job, which must be an item of jobs: add the line "jobs:" at the top, indent the rest, and start it with "- "`)
		return nil
	}
	if top.field("task") == nil && top.field("tasks") == nil && top.field("jobs") == nil {
		doc.Task = new(task.Task)
		taskKind.decode(d, top, doc.Task)
		return []locatedEntry{{Entry: d.entry(nil, *doc.Task, 0)}}
	}
	errsBefore := len(d.errs)
	documents.kind().decode(d, top, &doc)
	if d.stopped() {
		return nil
	}
	found := make([]locatedEntry, 0, 1+len(doc.Tasks)+len(doc.Jobs))
	if doc.Task != nil {
		found = append(found, locatedEntry{d.entry(nil, *doc.Task, 0), task.Path{"task"}})
	}
	for i, t := range doc.Tasks {
		found = append(found, locatedEntry{d.entry(nil, t, i), task.Path{"tasks", i}})
	}
	jobNodes := top.listItems("jobs")
	for i := range doc.Jobs {
		j, path := &doc.Jobs[i], task.Path{"jobs", i}
		d.descend("jobs", func() { d.descend(i, func() { j.normalize(d, jobNodes[i]) }) })
		found = append(found, locatedEntry{d.entry(&j.Job, j.Task, i), path})
	}
	switch {
	case len(d.errs) > errsBefore:
	case len(top.fields) > 1:
		d.fail(top.pos, "task, tasks and jobs are mutually exclusive (found %d of them)", len(top.fields))
	case len(found) == 0:
		d.fail(top.pos, "the file has no tasks: the list of %s is empty", top.fields[0].key)
	default:
		d.checkUniqueNames(top, found)
	}
	return found
}

// isBareJob reports whether the top of a file has the fields of a job.
func isBareJob(top *node) bool {
	isJobField := func(m member) bool {
		return slices.Contains([]string{"role", "environment", "service", "instances"}, m.key)
	}
	return top.field("jobs") == nil && top.field("task") != nil && slices.ContainsFunc(top.fields, isJobField)
}

// normalize moves the fields that Aurora has in a job into the job's task.
func (j *job) normalize(d *decoder, n *node) {
	if !j.Service { // it keeps all logs, and would run again if it differed from what an earlier release stored
		j.Task.KeepLogs = nil
	}
	if j.check != nil && j.Task.Check != nil {
		d.failField(n, "health_check_config", "health_check_config and the task's check are mutually exclusive")
	} else if j.check != nil {
		j.Task.Check = j.check
	}
	if j.lifecycle != nil && j.Task.Lifecycle != nil {
		d.failField(n, "lifecycle", "lifecycle is set on both the job and its task: remove one")
	} else if j.lifecycle != nil {
		j.Task.Lifecycle = j.lifecycle
	}
	if j.announce != nil && j.Task.Announce != nil {
		d.failField(n, "announce", "announce is set on both the job and its task: remove one")
	} else if j.announce != nil {
		j.Task.Announce = j.announce
	}
	j.applyContainer(d, n)
	j.applyCronDefaults(d, n)
	if j.Instances == allInstances {
		j.Instances, j.Everywhere = 1, true
	}
	if j.production && j.Tier == task.Preemptible {
		j.Tier = task.Preferred
	}
}

// entry makes an Entry and fills in the defaults that depend on other fields.
func (d *decoder) entry(job *task.Job, t task.Task, index int) Entry {
	unnamed := t.Name == ""
	t.FillIn()
	shareEnvWithCheck(t.Check, d.taskEnv[index])
	e := Entry{Job: job, Task: t, Unnamed: unnamed, ArtifactSources: d.localArtifacts[index]}
	e.Aurora = d.isAurora || (job != nil && job.IsAurora())
	e.NeedsSandbox = d.pending[index][task.SandboxVariable]
	if job != nil {
		job.Task = t
		if job.Name == "" {
			job.Name = t.Name
		}
	}
	names := t.PublishedPorts()
	for variable := range d.pending[index] {
		names = append(names, task.PortOf(variable))
	}
	e.Ports = slices.DeleteFunc(t.Announce.RequiredPorts(names), t.IsFixedPort)
	return e
}

// checkUniqueNames reports names that two entries share, since entries are selected by name.
func (d *decoder) checkUniqueNames(top *node, entries []locatedEntry) {
	first := make(map[string]int)
	for i, e := range entries {
		key, pos := e.Name(), e.path.With("name")
		if e.Job != nil {
			key = e.Job.Key()
		}
		if other, duplicate := first[key]; duplicate {
			d.fail(top.positionOf(pos), "duplicate name %s (entries %d and %d)", task.Quote(key), other+1, i+1)
			continue
		}
		first[key] = i
	}
}

func (e *locatedEntry) problems() task.Problems {
	if e.Job != nil {
		return e.Job.Validate()
	}
	return e.Task.Validate()
}

// report records problems with their positions. It omits those caused by a value that could not
// be decoded.
func (d *decoder) report(top *node, prefix task.Path, problems task.Problems) {
	for _, p := range problems {
		path := top.sourcePath(prefix.With(p.Path...))
		if d.failedAt(path) {
			continue
		}
		if rest, ok := strings.CutPrefix(p.Sentence, "endpoint "); ok && path[len(path)-1] == "path" {
			p.Sentence = "path " + rest
		}
		if len(path) > 0 {
			p.Sentence += megabytesHint(fmt.Sprint(path[len(path)-1]), top.follow(path).text)
			p.Sentence += missingSpaceHint(top.follow(path), "process")
		}
		d.errs.add(top.positionOf(path), "%s", p.Sentence)
	}
}

// failedAt reports whether the value at a path, something inside it, or a value that contains
// it could not be decoded.
func (d *decoder) failedAt(path task.Path) bool {
	if _, ok := d.failed[path.String()]; ok {
		return true
	}
	for i := range path {
		if d.failed[path[:i].String()] {
			return true
		}
	}
	return false
}
