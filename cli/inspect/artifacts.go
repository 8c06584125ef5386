package inspect

import (
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// writtenArtifact is an artifact as a task file spells it.
type writtenArtifact struct {
	Source string `json:"source,omitempty"`
	task.Artifact
}

// withSourcePaths returns a value that is encoded like t, except that local artifacts have a source
// in place of their URL.
func withSourcePaths(t task.Task) any {
	var artifacts []writtenArtifact
	hasSource := false
	for _, a := range t.Artifacts {
		path, isLocal := sourceurl.Path(a.URL)
		if isLocal {
			a.URL = ""
			hasSource = true
		}
		artifacts = append(artifacts, writtenArtifact{Source: path, Artifact: a})
	}
	if !hasSource {
		return t
	}
	return struct {
		task.Task
		Artifacts []writtenArtifact `json:"artifacts"`
	}{t, artifacts}
}
