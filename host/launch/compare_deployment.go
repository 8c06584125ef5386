package launch

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/task/health"
)

// CompareDeployment compares a request with the task that it would replace. Unlike in Compare, an option that
// the request omits has its default, and new defaults count. It also sets Comparison.Unverifiable.
func CompareDeployment(req Request, l task.Launch, resolve Resolver) (*Comparison, error) {
	c, err := compareWith(req, l, resolve, (*file.Entry).WithNewDefaults)
	if err != nil {
		return nil, err
	}
	for _, name := range l.SpecifiedPorts {
		if req.Ports[name] == 0 && l.Ports[name] != c.Task.Ports[name] {
			c.add("--port "+name, formatPort(l.Ports[name]), "")
		}
	}
	if req.User == "" {
		c.add("user", l.User, c.requested.User)
	}
	c.add("--sync", strconv.FormatBool(l.Sync), strconv.FormatBool(req.Sync))
	c.compareIsolation(&l, req.Isolation)
	c.compareEnvironment(l.BaseEnv, req.BaseEnv)
	if err := c.compareHostSettings(&req, &l); err != nil {
		return nil, err
	}
	if !l.Private { // the newest of the defaults that draftLaunch sets
		c.add("private", "false", "true")
		c.NewDefaults = append(c.NewDefaults, c.Differences[len(c.Differences)-1].String())
	}
	c.Unverifiable = findUnverifiable(&c.Task, req.Root, l.ID)
	return c, nil
}

// compareHostSettings adds the settings of the host that a launch stores, and that a running task therefore does
// not follow. A task of an earlier release may lack them.
func (c *Comparison) compareHostSettings(req *Request, l *task.Launch) error {
	path, err := req.searchPath()
	if err != nil {
		return err
	}
	if l.Path != "" {
		c.add("setting path", l.Path, path)
	}
	secrets, err := secretsDir(&c.Task)
	if err != nil {
		return &SystemError{err}
	}
	if l.SecretsDir != "" && secrets != "" {
		c.add("setting secrets", l.SecretsDir, secrets)
	}
	return nil
}

// compareIsolation adds a difference if the request would not have led to the cgroups of l.
func (c *Comparison) compareIsolation(l *task.Launch, requested Isolation) {
	const field = "--isolation"
	switch {
	case health.WhyNoCgroups(l) == task.NoCgroupsRequested:
		c.add(field, string(IsolationNone), string(requested))
	case requested == IsolationNone, requested == IsolationCgroup && l.Groups == task.CgroupsNone:
		c.add(field, string(IsolationAuto), string(requested))
	}
}

// compareEnvironment adds the variables of --preserve-env that differ, without their values.
func (c *Comparison) compareEnvironment(before, after map[string]string) {
	const field = "--preserve-env"
	if len(before) == 0 || len(after) == 0 {
		c.add(field, strconv.FormatBool(len(before) > 0), strconv.FormatBool(len(after) > 0))
		return
	}
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		oldValue, wasSet := before[name]
		newValue, isSet := after[name]
		if wasSet == isSet && oldValue == newValue {
			continue
		}
		d := task.Difference{Field: field + " " + name}
		if wasSet {
			d.Old = text.Redacted
		}
		if isSet {
			d.New = text.Redacted
		}
		c.Differences = append(c.Differences, d)
	}
}

// findUnverifiable returns Comparison.Unverifiable for a task that is bound with an ID under root.
func findUnverifiable(t *task.Task, root, id string) (reasons []string) {
	for _, a := range t.Artifacts {
		if a.SHA256 == "" {
			reasons = append(reasons, fmt.Sprintf("artifact %s has no sha256, so its contents may have changed", a))
		}
	}
	ownDirs := []string{filepath.Join(root, id), filepath.Join(root, volumesDir, t.Name)}
	for _, p := range t.Processes {
		cwd := t.CwdOf(p)
		containsCwd := func(dir string) bool { return strings.HasPrefix(filepath.Clean(cwd)+"/", dir+"/") }
		hasOwnRoot := t.ImageOf(p) != "" || (t.Isolation != nil && t.Isolation.RootFS != "")
		if cwd == "" || hasOwnRoot || slices.ContainsFunc(ownDirs, containsCwd) {
			continue
		}
		reason := fmt.Sprintf("cwd %s is outside the sandbox, so the code in it may have changed", cwd)
		if !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}
