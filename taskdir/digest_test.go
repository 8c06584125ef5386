package taskdir

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestShippedDigest(t *testing.T) {
	a := strings.Repeat("a", 64)
	b := strings.Repeat("b", 64)
	digest := func(shipped task.Task, recorded string) string {
		dir := task.Dir(t.TempDir())
		if err := os.WriteFile(dir.Digests(), []byte(recorded), 0o600); err != nil {
			t.Fatal(err)
		}
		images := map[string]task.Image{"shop:latest": {Path: "/store/images/" + b + ".json"}}
		v := &View{Dir: dir, Launch: &task.Launch{Task: shipped, Images: images}}
		return v.ShippedDigest()
	}
	download := []task.Artifact{{URL: "https://example.com/latest.tar"}}
	image := task.Task{Processes: []task.Process{{Name: "web"}}}
	image.Image = "shop:latest"
	for name, c := range map[string]struct{ got, want string }{
		"nothing":           {digest(task.Task{}, ""), ""},
		"specified digest":  {digest(task.Task{Artifacts: []task.Artifact{{SHA256: strings.ToUpper(a)}}}, ""), a},
		"recorded download": {digest(task.Task{Artifacts: download}, a+"\n"), a},
		"unknown download":  {digest(task.Task{Artifacts: download, Files: []task.File{{Content: "x"}}}, ""), ""},
		"image":             {digest(image, ""), b},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}

	combined := func(recorded, content string) string {
		return digest(task.Task{Artifacts: download, Files: []task.File{{Content: content}}}, recorded)
	}
	original := combined(a, "x")
	if combined(a, "x") != original || combined(b, "x") == original || combined(a, "y") == original {
		t.Errorf("the digest %s must change with the artifact and the file, and only then", original)
	}
}
