package launch

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// A Resolver identifies the code of a launch: it calls ResolveImages, and sets the digests of the local
// artifacts.
type Resolver func(*task.Launch) error

// Comparison is how a request differs from a launched task.
type Comparison struct {
	// Task is the request's task, expanded with the ID and the free ports of the launched one.
	Task task.Task

	// Differences are shown as task.Redaction specifies.
	Differences []task.Difference

	// NewDefaults are the lines of a diff that the defaults of this release cause; see task.MarkNewDefaults.
	NewDefaults []string

	// Unverifiable names the code that may have changed without a difference, one sentence each.
	Unverifiable []string

	// Warnings are about the request's unused ports and bindings.
	Warnings []string

	requested task.Launch // only the fields that compareWith sets
}

// Lines returns the differences, one per line.
func (c *Comparison) Lines() []string {
	lines := make([]string, len(c.Differences))
	for i, d := range c.Differences {
		lines[i] = d.String()
	}
	return task.MarkNewDefaults(lines, c.NewDefaults)
}

// Compare compares a request with the task that it is to attach to. It ignores the ports and the user that
// the request omits, and its other options. Errors are as for Prepare.
//
// New defaults alone do not count as a difference, so the command that has started a task of an earlier release
// still finds it unchanged.
func Compare(req Request, l task.Launch, resolve Resolver) (*Comparison, error) {
	ports := make(map[string]int)
	for _, name := range l.SpecifiedPorts {
		ports[name] = l.Ports[name]
	}
	maps.Copy(ports, req.Ports)
	req.Ports = ports
	c, err := compareWith(req, l, resolve, (*file.Entry).WithNewDefaults)
	if err != nil || len(c.Differences) == 0 || len(c.NewDefaults) == 0 {
		return c, err
	}
	withOldDefaults, err := compareWith(req, l, resolve, func(e *file.Entry) *file.Entry { return e })
	if err != nil || len(withOldDefaults.Differences) == 0 {
		return withOldDefaults, err
	}
	return c, nil
}

// compareWith compares the expanded task of a request, its code, and the ports and the user that it specifies.
// withDefaults chooses the defaults; see Request.bind.
func compareWith(req Request, l task.Launch, resolve Resolver, withDefaults func(*file.Entry) *file.Entry) (*Comparison, error) {
	requested, used, err := req.bindLike(&l, withDefaults)
	if err != nil {
		return nil, err
	}
	c := &Comparison{}
	c.Warnings, err = req.checkUnused(used, nil)
	if err != nil {
		return nil, err
	}
	if err := resolve(&requested); err != nil {
		return nil, &SystemError{err}
	}
	c.requested = requested
	if req.File != nil {
		entry := &used.Entries[0]
		c.NewDefaults = task.Diff(entry.Task, withDefaults(entry).Task)
	}

	launched := withContentDigests(&l, &requested)
	c.Task = withContentDigests(&requested, &l).WithUmasksOf(launched)
	ignoreSourcePaths(c.Task.Artifacts, launched.Artifacts)
	if !l.Service { // it keeps all logs
		c.Task.KeepLogs = launched.KeepLogs
	}
	if req.File == nil && len(launched.Processes) == 1 { // a command does not choose its logger, and 0.15 chose another
		c.Task.Processes[0].Logger = launched.Processes[0].Logger
	}
	redaction := task.Redaction{EnvFileNames: envFileNames(used), OldEnvFileNames: l.EnvFileNames, AllEnv: l.EnvFileNames == nil}
	c.Differences = redaction.Compare(launched, c.Task)

	for _, name := range c.Task.ImageNames() {
		if old, found := l.Images[name]; found {
			c.add("image "+name, imageID(old), imageID(requested.Images[name]))
		}
	}
	for _, name := range requested.SpecifiedPorts {
		c.add("--port "+name, formatPort(l.Ports[name]), formatPort(req.Ports[name]))
	}
	if req.User != "" {
		c.add("user", l.User, requested.User)
	}
	return c, nil
}

// add adds a difference, unless the values are equal.
func (c *Comparison) add(field, before, after string) {
	if before != after {
		c.Differences = append(c.Differences, task.Difference{Field: field, Old: before, New: after})
	}
}

// bindLike binds the request with the values that were chosen for l: its ID, host name and free ports.
func (r *Request) bindLike(l *task.Launch, withDefaults func(*file.Entry) *file.Entry) (task.Launch, *file.Contents, error) {
	info, err := r.inspect()
	if err != nil {
		return task.Launch{}, nil, err
	}
	like := task.Launch{ID: l.ID, Instance: l.Instance, Hostname: l.Hostname, Bindings: r.Bindings}
	like.Ports, err = r.bindPorts(&info, func(names []string) (map[string]int, error) { return reusePorts(names, l.Ports) })
	if err != nil {
		return task.Launch{}, nil, err
	}
	bound, used, err := r.bind(&like, &info, withDefaults)
	if err != nil {
		return task.Launch{}, nil, err
	}
	like.Task = bound
	like.SpecifiedPorts = r.usedPorts(used)
	like.User, err = resolveUser(bound, r.User)
	return like, used, err
}

// reusePorts is FreePorts, except that the names in known keep their numbers.
func reusePorts(names []string, known map[string]int) (map[string]int, error) {
	ports := make(map[string]int, len(names))
	for _, name := range names {
		ports[name] = known[name]
		if ports[name] != 0 {
			continue
		}
		free, err := FreePorts([]string{name})
		if err != nil {
			return nil, err
		}
		maps.Copy(ports, free)
	}
	return ports, nil
}

// withContentDigests returns the task of l, in which a shipped directory has the digest that ignores times, if
// other has such a digest too. Otherwise it keeps the digest of its copy, which all releases have stored.
func withContentDigests(l, other *task.Launch) task.Task {
	t := l.Task
	t.Artifacts = slices.Clone(t.Artifacts)
	for i := range t.Artifacts {
		if other.DirectoryDigests[i] != "" {
			t.Artifacts[i].SHA256 = cmp.Or(l.DirectoryDigests[i], t.Artifacts[i].SHA256)
		}
	}
	return t
}

// ignoreSourcePaths gives local artifacts the source paths of the launched ones, wherever that does not change
// how they are installed. Their digests decide, so that a pipeline can deploy from a new checkout each time.
func ignoreSourcePaths(artifacts, launched []task.Artifact) {
	for i := range min(len(artifacts), len(launched)) {
		a, old := &artifacts[i], launched[i]
		if isLocal(*a) && isLocal(old) && a.Target() == old.Target() && a.IsArchive() == old.IsArchive() {
			a.URL = old.URL
		}
	}
}

func isLocal(a task.Artifact) bool {
	_, ok := sourceurl.Path(a.URL)
	return ok
}

// imageID returns the ID of an image, after which its descriptor is named.
func imageID(i task.Image) string { return strings.TrimSuffix(filepath.Base(i.Path), ".json") }

// formatPort returns a port as a value of a task.Difference.
func formatPort(number int) string {
	if number == 0 {
		return ""
	}
	return strconv.Itoa(number)
}
