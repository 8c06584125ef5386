package wire

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

func TestFetcherURIsBecomeArtifacts(t *testing.T) {
	a := assignedTask(`{"task": {"processes": [{"name": "p", "cmdline": "serve"}]}}`)
	a.Task.MesosFetcherURIs = []FetcherURI{
		{Value: "https://repo.example/b.tgz", Extract: new(true), Cache: new(true)},
		{Value: "https://repo.example/a.tgz"},
	}
	text, err := (&JobConfiguration{TaskConfig: a.Task, InstanceCount: 1}).JSON("c")
	if err != nil {
		t.Fatal(err)
	}
	f, err := file.ParseAurora("job", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	c, err := f.Validate(nil)
	if err != nil {
		t.Fatal(err)
	}
	want := []task.Artifact{{URL: "https://repo.example/a.tgz", Unpack: new(false)}, {URL: "https://repo.example/b.tgz"}}
	if diff := cmp.Diff(want, c.Entries[0].Task.Artifacts); diff != "" {
		t.Error(diff)
	}

	// Under Aurora's scheduler, the agent has fetched them already.
	if assignment, err := a.Assignment(); err != nil || assignment.Task.Artifacts != nil {
		t.Errorf("Assignment() has artifacts %v, error %v; want neither", assignment.Task.Artifacts, err)
	}
}
