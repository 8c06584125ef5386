package file

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// artifactSpec is an item of artifacts.
type artifactSpec struct {
	task.Artifact
	source string
}

var sha256Digest = scalarKind("a digest", text.schema(nil), func(text string) (string, error) {
	return strings.TrimPrefix(strings.ToLower(text), "sha256:"), nil
})

var artifacts = structure[artifactSpec]{
	name:     "an artifact",
	doc:      "A download or a local path that is put into the sandbox before the first process starts. It requires url or source.",
	defaults: zero[artifactSpec],
	rows: []row[artifactSpec]{
		field("url", text, func(a *artifactSpec) *string { return &a.URL }, "HTTP or HTTPS URL of a file or an archive."),
		alternativeTo("url", field("source", envPath, func(a *artifactSpec) *string { return &a.source }, "Local directory, archive or file for dewar run to copy, relative to the task file. Jobs cannot use it.")),
		field("sha256", sha256Digest, func(a *artifactSpec) *string { return &a.SHA256 }, "SHA-256 digest of the file or archive, in hexadecimal. Required in jobs. Without it, a download is neither verified nor cached."),
		field("dest", text, func(a *artifactSpec) *string { return &a.Dest },
			"Path relative to the sandbox: the directory that receives the contents of an archive or a directory, or the path of a file. With a final slash, a file keeps its name. Default: the sandbox."),
		field("unpack", optional(boolean), func(a *artifactSpec) **bool { return &a.Unpack }, "Unpack the file. Default: true for a tar or zip suffix, unless mode is set."),
		field("mode", optional(fileMode), func(a *artifactSpec) **task.FileMode { return &a.Mode }, "Permissions of a file that is not unpacked. Default: 0644, or the source's mode."),
	},
}

var artifactFields = artifacts.kind()

var artifactKind = kind[artifactSpec]{
	decode: func(d *decoder, n *node, a *artifactSpec) {
		failures := d.failures
		artifactFields.decode(d, n, a)
		if n.kind != object || n.field("url") != nil {
			return
		}
		switch source := n.field("source"); {
		case source == nil:
			d.descend("url", func() { d.fail(n.pos, "an artifact requires the field url or source") })
		case d.failures > failures:
			d.markFailed() // so that validation does not report the missing URL too
		default:
			if err := a.resolveSource(d); err != nil {
				d.fail(source.value.pos, "source: %s", err)
			}
		}
	},
	schema: func(defs schema) schema {
		ref := artifacts.schema(defs)
		defs["artifact"].(schema)["anyOf"] = []any{schema{"required": []string{"url"}}, schema{"required": []string{"source"}}}
		return ref
	},
}

// resolveSource makes the source absolute, and sets the URL that stands for it.
func (a *artifactSpec) resolveSource(d *decoder) (err error) {
	switch {
	case d.path[0] == "jobs":
		return errors.New("a job cannot ship local files as an artifact: upload an archive, and use url and sha256")
	case d.stat == nil && d.mode == bindMode:
		return errors.New("cannot ship local files in this context: use url")
	case a.source == "":
		return errors.New("the path must not be empty or use a variable that is bound at launch")
	case strings.Contains(a.source, "://"):
		return errors.New("expected a local path; for a download, use url")
	}
	a.source, err = filepath.Abs(d.resolvePath(a.source))
	a.URL = sourceurl.FromPath(a.source)
	return err
}

// resolveArtifacts sets the task's artifacts, and records their sources for its Entry.
func (t *taskSpec) resolveArtifacts(d *decoder) {
	sources := make(map[int]string)
	for i, a := range t.artifacts {
		t.Artifacts = append(t.Artifacts, a.Artifact)
		if a.source != "" {
			sources[i] = a.source
		}
	}
	if len(sources) > 0 {
		d.localArtifacts[d.currentEntry()] = sources
	}
}

// checkLocalArtifacts examines the sources of an entry, and sets the defaults that depend on them.
// Only a selected entry requires its sources, because the other tasks may not have been built.
func (d *decoder) checkLocalArtifacts(e locatedEntry, isSelected bool) (problems task.Problems) {
	if d.stat == nil {
		return nil
	}
	for i := range e.Task.Artifacts {
		path, isLocal := e.ArtifactSources[i]
		if !isLocal {
			continue
		}
		info, err := d.stat(path)
		if err == nil {
			err = applySourceDefaults(&e.Task.Artifacts[i], info.Mode())
		}
		if err != nil && isSelected {
			problems = append(problems, task.Problem{Path: task.Path{"artifacts", i, "source"}, Sentence: "source: " + err.Error()})
		}
	}
	return problems
}

// applySourceDefaults adapts an artifact to the type and permissions of its source.
func applySourceDefaults(a *task.Artifact, source fs.FileMode) error {
	switch {
	case source.IsDir():
		if a.Mode != nil || a.SHA256 != "" || (a.Unpack != nil && !*a.Unpack) {
			return fmt.Errorf("%s is a directory, so it cannot have mode, sha256 or unpack: false", a)
		}
		a.Unpack = new(true) // it is cached as a tar file
	case !source.IsRegular():
		return fmt.Errorf("%s is not a regular file or a directory", a)
	case a.Mode == nil && !a.IsArchive():
		a.Mode = new(task.FileMode(source.Perm() &^ 0o022)) // as for a file in a directory
	}
	return nil
}
