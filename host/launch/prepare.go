package launch

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// Request describes a task that a user wants to run.
type Request struct {
	Root     string            // the task root
	File     *file.File        // parsed task file; if nil, Single is run
	Single   task.Task         // task without a file; its templates are also expanded
	Task     string            // task to select from the file; may be empty if there is only one
	ID       string            // generated if empty
	Ports    map[string]int    // fixed ports; the rest are allocated
	Bindings map[string]string // template variable values
	User     string            // user to run as; defaults to the task's user, then the caller
	BaseEnv  map[string]string
	Sync     bool
	Replace  bool // the task replaces the one with its ID or, without an ID, its name

	BindingFiles map[string]string // the file that each of Bindings was read from, if any; also has the names whose values are not text

	Isolation Isolation // defaults to IsolationAuto
	Settings  string    // file with the host's task defaults; defaults to config.TaskDefaultsFile

	// EnterScope, if not nil, is called with the task's weights before its cgroups are chosen;
	// see the function EnterScope.
	EnterScope func(cgroup.Weights)
}

// Prepare turns a Request into a launchable task: all templates are bound and all users exist.
// Each warning is one line that starts with its subject. Errors other than *SystemError
// indicate an invalid request.
func Prepare(req Request, now time.Time) (l task.Launch, warnings []string, err error) {
	l, info, err := draftLaunch(req, now)
	if err != nil {
		return task.Launch{}, nil, err
	}
	if err := req.checkNamed(&info); err != nil {
		return task.Launch{}, nil, err
	}
	bound, used, err := req.bind(&l, &info, (*file.Entry).WithNewDefaults)
	if err != nil {
		return task.Launch{}, nil, err
	}
	l.Task = bound
	l.SpecifiedPorts = req.usedPorts(used)
	l.EnvFileNames = envFileNames(used)
	l.Service = info.isService || (!info.isJob && bound.RunsUntilStopped())
	l.StrictStorage = len(bound.Storage) > 0
	l.SecretsDir, err = secretsDir(&bound)
	if err != nil {
		return task.Launch{}, nil, &SystemError{err}
	}
	warnings, err = req.checkUnused(used, info.freePorts)
	if err != nil {
		return task.Launch{}, nil, err
	}
	for _, w := range info.warnings {
		warnings = append(warnings, fmt.Sprintf("%s:%d:%d: warning: %s", w.File, w.Line, w.Col, w.Sentence))
	}
	if info.isJob {
		warnings = append(warnings, req.File.Name+`: running one instance of the job on this host; to deploy it to a cluster, use "dewar job run"`)
	}
	l.User, err = resolveUser(l.Task, req.User)
	if err != nil {
		return task.Launch{}, nil, err
	}
	if err := sandbox.ResolveAllowedUsers(&l); err != nil {
		return task.Launch{}, nil, err
	}
	if req.EnterScope != nil {
		req.EnterScope(sandbox.TaskWeights(&l.Task, l.Task.Limits()))
	}
	if err := req.setCgroups(&l); err != nil {
		return task.Launch{}, nil, err
	}
	return l, warnings, nil
}

// checkNamed rejects a task that is named after its first process, if it would take over from another
// task with that name. The two may be unrelated.
func (r *Request) checkNamed(info *requestInfo) error {
	name := task.Quote(info.draft.Name)
	switch {
	case !info.unnamed:
	case len(info.draft.Storage) > 0: // only a job with a name gets here
		return fmt.Errorf("%s: on a host, storage requires a name in the job's task, because volumes belong to it: choose a unique one or, to keep the volumes that this file already has, add name: %s", r.File.Name, name)
	case r.Replace && r.ID == "":
		return fmt.Errorf("%s: a deployment or --replace requires a name in the task, because it stops the task with that name: choose a unique one or, to replace the task that this file has started before, add name: %s", r.File.Name, name)
	}
	return nil
}

// setCgroups records in l which cgroups the task gets (see chooseCgroups).
func (r *Request) setCgroups(l *task.Launch) (err error) {
	var h hostInfo
	if r.Isolation != IsolationNone {
		if h, err = detectHost(); err != nil {
			return err
		}
	}
	switch {
	case r.Isolation == IsolationNone:
		l.GroupsCause = task.NoCgroupsRequested
	case h.inMesosLeaf:
		l.GroupsCause = task.NoCgroupsInMesosLeaf
	}
	l.Groups, l.GroupsWhy, err = chooseCgroups(r.Isolation, h)
	return err
}

// SystemError wraps an error that was not caused by the request.
type SystemError struct{ Err error }

func (e *SystemError) Error() string { return e.Err.Error() }
func (e *SystemError) Unwrap() error { return e.Err }

// draftLaunch returns a launch without its task. The task's templates are bound later, using
// the launch's values.
func draftLaunch(req Request, now time.Time) (task.Launch, requestInfo, error) {
	info, err := req.inspect()
	if err != nil {
		return task.Launch{}, requestInfo{}, err
	}
	hostname, err := os.Hostname()
	if err != nil {
		return task.Launch{}, requestInfo{}, &SystemError{fmt.Errorf("get the host name: %w", err)}
	}
	owner, err := sandbox.LookupUser("")
	if err != nil {
		return task.Launch{}, requestInfo{}, &SystemError{err}
	}
	path, err := req.searchPath()
	if err != nil {
		return task.Launch{}, requestInfo{}, err
	}
	l := task.Launch{
		Version: task.LaunchVersion, ID: req.ID, Bindings: req.Bindings, Hostname: hostname,
		Owner: owner.Name, BaseEnv: req.BaseEnv, Launched: now.UnixNano(), Sync: req.Sync,
		Path: path, Lang: os.Getenv("LANG"), TZ: os.Getenv("TZ"),
		ShortTmpDir: true, Private: true,
	}
	l.BoundFromFiles = slices.Sorted(maps.Keys(req.BindingFiles))
	if req.File != nil {
		l.SourceFile = req.File.Name
	}
	l.SourceDir, err = req.sourceDir()
	if err != nil {
		return task.Launch{}, requestInfo{}, err
	}
	if l.ID == "" {
		l.ID = task.NewID(info.draft.Name, now, randomNumber())
	} else if err := task.CheckID(l.ID); err != nil {
		return task.Launch{}, requestInfo{}, err
	}
	l.Ports, err = req.bindPorts(&info, FreePorts)
	if err != nil {
		return task.Launch{}, requestInfo{}, err
	}
	return l, info, nil
}

// bindPorts returns the ports of a launch. It reduces info.freePorts to those that it passes to allocate.
func (r *Request) bindPorts(info *requestInfo, allocate func(names []string) (map[string]int, error)) (map[string]int, error) {
	info.freePorts = slices.DeleteFunc(info.draft.Announce.RequiredPorts(info.freePorts), func(p string) bool { return r.Ports[p] != 0 })
	given := map[string]int{}
	maps.Copy(given, info.draft.Ports)
	maps.Copy(given, r.Ports)
	ports, err := info.draft.Announce.BindPorts(given, info.freePorts, allocate)
	if err != nil {
		return nil, &SystemError{err}
	}
	return ports, nil
}

// usedPorts returns the sorted names of the request's ports that its task uses.
func (r *Request) usedPorts(used *file.Contents) []string {
	isUnused := func(port string) bool { return !slices.Contains(used.Variables, task.PortVariable(port)) }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Ports)), isUnused)
}

// envFileNames returns the value of Launch.EnvFileNames for a result of Request.bind.
func envFileNames(used *file.Contents) []string {
	if len(used.Entries) == 0 { // a command without a file
		return []string{}
	}
	return used.Entries[0].EnvFileNames
}

// searchPath returns the PATH for the task's processes: DEWAR_PATH, the value in the settings
// file, or the default, in that order. An invalid file is ignored here; see
// Programs.SettingsProblems. A file writable by other users is rejected, because they could control
// what the processes execute.
func (r *Request) searchPath() (string, error) {
	if path := os.Getenv("DEWAR_PATH"); path != "" {
		return path, nil
	}
	f, err := config.Load(cmp.Or(r.Settings, config.TaskDefaultsFile))
	if errors.Is(err, config.ErrUntrusted) {
		return "", err
	}
	if err != nil {
		return sandbox.DefaultPath, nil
	}
	return cmp.Or(f.Value("path"), sandbox.DefaultPath), nil
}

func randomNumber() uint32 {
	var b [4]byte
	rand.Read(b[:]) // documented never to fail
	return binary.NativeEndian.Uint32(b[:])
}

// requestInfo holds what is known about a request before its templates are bound.
type requestInfo struct {
	isJob     bool
	unnamed   bool      // see file.Entry
	isService bool      // the job is a service
	draft     task.Task // without the values that require a launch
	freePorts []string  // ports used by templates but not specified in the request
	warnings  []file.Error

	artifactSources map[int]string // see file.Entry
	needsSandbox    bool           // see file.Entry
}

// DeployedName returns the name of the task that a deployment of the request replaces. It rejects a job,
// because the deployment would succeed without reaching the cluster.
func (r *Request) DeployedName() (string, error) {
	info, err := r.inspect()
	if err != nil {
		return "", err
	}
	if info.isJob {
		return "", fmt.Errorf(`%s defines a job; use "dewar job run FILE" to deploy it to a cluster, or "dewar run FILE" to run one instance on this host`, r.File.Name)
	}
	return info.draft.Name, r.checkNamed(&info)
}

// ArtifactSources returns the paths of the task's local artifacts, as file.Entry defines them.
func (r *Request) ArtifactSources() (map[int]string, error) {
	info, err := r.inspect()
	return info.artifactSources, err
}

func (r *Request) inspect() (requestInfo, error) {
	if r.File == nil {
		return r.inspectSingle(), nil
	}
	c, err := r.File.Only(r.Task).Check(r.Bindings)
	if err != nil {
		return requestInfo{}, err
	}
	chosen := &c.Entries[0]
	info := requestInfo{draft: chosen.Task, freePorts: chosen.Ports, warnings: c.Warnings, isJob: chosen.Job != nil, unnamed: chosen.Unnamed}
	info.isService = info.isJob && chosen.Job.Service
	info.artifactSources = chosen.ArtifactSources
	info.needsSandbox = chosen.NeedsSandbox
	return info, nil
}

// bind returns the task with all variables expanded, and the names of the variables that the
// request's file or command uses. It sets l.Sandbox if the task requires it. withDefaults chooses the
// defaults of a file's task.
func (r *Request) bind(l *task.Launch, info *requestInfo, withDefaults func(*file.Entry) *file.Entry) (t task.Task, used *file.Contents, err error) {
	dir := task.Dir(filepath.Join(r.Root, l.ID))
	volumePath := func(_ task.Dir, s task.Storage) string {
		return Volume{Root: r.Root, Task: info.draft.Name, Name: s.Name}.Path()
	}
	bindings := l.AllBindings()
	bindings.AddHost("127.0.0.1", sandbox.StoragePaths(dir, &info.draft, volumePath))
	if info.needsSandbox { // otherwise the binding would override a default in the file
		l.Sandbox = dir.Sandbox()
		bindings.AddSandbox(l.Sandbox)
	}
	if r.File == nil {
		used = &file.Contents{}
		t, used.Variables, err = r.bindSingle(bindings)
	} else if c, bindErr := r.File.Only(r.Task).Bind(bindings); bindErr != nil {
		err = bindErr
	} else {
		t, used = withDefaults(&c.Entries[0]).Task, c
	}
	if err == nil {
		err = r.resolveCwd(&t)
	}
	return t, used, err
}

// resolveUser returns the user that the task's processes run as. It checks every user that the
// task names, because an unknown one would otherwise surface later as a process that fails to
// start.
func resolveUser(t task.Task, override string) (string, error) {
	name := override
	if name == "" {
		name = t.User
	}
	user, err := sandbox.CanonicalUser(name)
	if err != nil {
		return "", err
	}
	for _, p := range t.Processes {
		if p.User == "" {
			continue
		}
		if _, err := sandbox.LookupUser(p.User); err != nil {
			return "", fmt.Errorf("process %s: %w", task.Quote(p.Name), err)
		}
	}
	for _, s := range t.Storage {
		if s.User == "" {
			continue
		}
		if _, err := sandbox.LookupUser(s.User); err != nil {
			return "", fmt.Errorf("storage %s: %w", s.Name, err)
		}
	}
	return user, nil
}
