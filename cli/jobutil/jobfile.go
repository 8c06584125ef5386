package jobutil

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// FileError marks an error in a job file, as opposed to one in the command line.
type FileError struct{ Err error }

func (e *FileError) Error() string { return e.Err.Error() }
func (e *FileError) Unwrap() error { return e.Err }

// JobLoader reads jobs from job files.
type JobLoader struct {
	Files    *taskfile.Loader
	Getenv   func(string) string
	Bindings taskfile.Bindings

	stdin []byte // kept, because a command may parse its file twice
}

// NewJobLoader returns a loader that prints warnings to the stderr of streams.
func NewJobLoader(streams *cmdio.IOStreams, getenv func(string) string) *JobLoader {
	return &JobLoader{Files: &taskfile.Loader{IO: streams, Python: getenv("DEWAR_PYTHON")}, Getenv: getenv}
}

// AddFlags adds --bind and --bind-file to cmd.
func (l *JobLoader) AddFlags(cmd *cobra.Command) { l.Bindings.AddFlags(cmd) }

func (l *JobLoader) parse(path string) (*file.File, map[string]string, error) {
	bindings, err := l.Bindings.Load()
	if err != nil {
		return nil, nil, cmdio.UsageError(err)
	}
	f, err := l.Files.Load(path, bindings)
	if errors.Is(err, fs.ErrNotExist) && path == "-" {
		f, err = l.parseStdin(bindings)
	}
	if errors.Is(err, fs.ErrNotExist) && filepath.Ext(path) == "" {
		err = fmt.Errorf("%w; this command requires the file that defines the job, optionally followed by its key", err)
	}
	if err != nil {
		return nil, nil, &FileError{err}
	}
	return f, bindings, nil
}

func (l *JobLoader) parseStdin(bindings map[string]string) (f *file.File, err error) {
	if l.stdin == nil {
		l.stdin, err = safefile.ReadAllLimited(l.Files.IO.In, file.MaxSize)
	}
	if err == nil {
		f, err = l.Files.Parse("stdin", l.stdin, bindings)
	}
	if err != nil {
		return nil, cmdio.UsageError(err)
	}
	return f, nil
}

// withoutClusters removes the cluster from each job key that has one.
func withoutClusters(keys []string) []string {
	for i, key := range keys {
		if strings.Count(key, "/") == 3 {
			_, keys[i], _ = strings.Cut(key, "/")
		}
	}
	return keys
}

// Keys returns the keys of the jobs in a file, without validating the jobs.
func (l *JobLoader) Keys(path string) ([]string, error) {
	f, bindings, err := l.parse(path)
	if err != nil {
		return nil, err
	}
	return f.Keys(bindings), nil
}

// ParseInstances returns the selector for an argument that names instances of a job in a file, by
// a full key or a short name. For any other argument, the result has no instances.
func (l *JobLoader) ParseInstances(path, arg string) (Selector, error) {
	parts := strings.Split(arg, "/")
	if len(parts) == 1 || !instanceListPattern.MatchString(parts[len(parts)-1]) {
		return Selector{}, nil
	}
	if !mayBeShortName(arg) {
		return ParseSelector(arg)
	}
	keys, err := l.Keys(path)
	if err != nil || len(keys) == 0 { // Load explains an invalid file
		return Selector{}, err
	}
	t, err := MatchName(arg, withoutClusters(keys))
	return Selector{Pattern: t.Key, Instances: t.Instances}, err
}

// Selection holds the selected jobs of a file.
type Selection struct {
	Jobs          []*task.Job
	Printable     []*task.Job // Jobs with the defaults that an upgraded scheduler gives to the omitted fields
	ExplicitWatch []*task.Job // see file.Contents
	FileKeys      []string    // of all jobs in the file, in its order and without clusters
}

// Select returns the jobs of a file that keys name, or all of them if keys is empty.
func (l *JobLoader) Select(path string, keys []string) (Selection, error) {
	f, bindings, err := l.parse(path)
	if err != nil {
		return Selection{}, err
	}
	s := Selection{Jobs: []*task.Job{}}
	if len(keys) > 0 {
		s.FileKeys = withoutClusters(f.Keys(bindings))
		f = f.Only(keys...)
	}
	checked, err := f.Jobs(bindings)
	if err != nil {
		return Selection{}, &FileError{cmdio.UsageError(err)}
	}
	if err := l.Bindings.CheckUnused(l.Files.IO, checked); err != nil {
		return Selection{}, err
	}
	for _, warning := range checked.Warnings {
		l.Files.IO.Logf("%s", taskfile.NewDiagnostic(path, warning).Format(path, "warning: "))
	}
	s.ExplicitWatch = checked.ExplicitWatch
	for _, entry := range checked.Entries {
		s.Jobs = append(s.Jobs, entry.Job)
		s.Printable = append(s.Printable, entry.WithNewValues().Job)
		if len(keys) == 0 {
			s.FileKeys = append(s.FileKeys, client.JobKey(entry.Job))
		}
	}
	return s, nil
}

// Load is like Select, but returns only the jobs.
func (l *JobLoader) Load(path string, keys []string) ([]*task.Job, error) {
	s, err := l.Select(path, keys)
	return s.Jobs, err
}

// LoadPinned is Load followed by PinImages.
func (l *JobLoader) LoadPinned(ctx context.Context, path string, keys []string) ([]*task.Job, error) {
	loaded, err := l.Load(path, keys)
	if err != nil {
		return nil, err
	}
	return loaded, l.PinImages(ctx, loaded)
}

// PinImages pins each image in a registry to the current digest of its tag, as the scheduler
// requires. Jobs with the same tag get the same digest. It also rejects a job whose images would keep
// their data outside its storage.
//
// The client does this so that the scheduler holds no registry credentials.
func (l *JobLoader) PinImages(ctx context.Context, loaded []*task.Job) (err error) {
	digests := map[string]string{}
	puller := &images.Puller{IO: l.Files.IO, Getenv: l.Getenv}
	for _, job := range loaded {
		for _, image := range job.Task.UnboundImages() {
			if digests[image] == "" {
				if digests[image], err = l.resolveDigest(ctx, image); err != nil {
					return err
				}
			}
			job.Task.BindImage(image, digests[image])
		}
		if err := launch.CheckImageVolumes(&job.Task, func(image string) []string { return puller.Volumes(ctx, image) }); err != nil {
			return &FileError{cmdio.UsageError(fmt.Errorf("job %s: %w", client.JobKey(job), err))}
		}
	}
	return nil
}

func (l *JobLoader) resolveDigest(ctx context.Context, image string) (string, error) {
	if strings.Contains(image, "{{") || strings.HasPrefix(image, ".") {
		return "", UsageErrorf("image %s may differ between instances: use a registry reference or an absolute path on the agents", image)
	}
	program, err := launch.FindProgram("dewar-image", l.Getenv("DEWAR_LIBEXEC"), l.Getenv("PATH"))
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, program, "digest", image)
	cmd.Stderr = l.Files.IO.ErrOut // retries can take minutes
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() { // dewar-image printed the cause
		return "", fmt.Errorf("failed to look up image %s; to skip the lookup, pin the image with @sha256:DIGEST", image)
	}
	if err != nil {
		return "", fmt.Errorf("look up image %s: %w", image, err)
	}
	return strings.TrimSpace(string(out)), nil
}

// JobFile is the content of a job file, for printing.
type JobFile struct {
	Jobs []*task.Job `json:"jobs"`
}
