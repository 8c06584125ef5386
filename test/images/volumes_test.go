package images

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dewarhq/dewar/test/support/registry"
)

// A database whose storage lies beside the VOLUME of its image would start empty after each deployment.
func TestStorageMustCoverImageVolume(t *testing.T) {
	requireImages(t)
	r := registry.Start(t)
	r.Push("db", registry.Config{Volumes: map[string]struct{}{"/var/lib/db": {}}})
	f := newFixture(t, asRoot)
	ref, err := name.ParseReference(r.Host + "/db")
	f.must(err)
	pushed, err := remote.Image(ref)
	f.must(err)
	f.must(tarball.WriteToFile(f.dir+"/db.tar", ref, pushed))
	file := func(image, storage string) string {
		const format = "name: db\nstorage: [{name: data, size: 1MB, %s}]\nprocesses: [{name: db, image: %s, cmdline: 'echo row >>/var/lib/db/rows'}]"
		return f.write("db.yaml", fmt.Sprintf(format, storage, image))
	}
	expectRejected := func(command, image string) {
		t.Helper()
		out, err := f.try(command, file(image, ""))
		if fmt.Sprint(err) != "exit status 100" || !strings.Contains(out, `keeps its data in "/var/lib/db"`) {
			t.Errorf("dewar %s with image %s: got %v, %s", command, image, err, out)
		}
	}
	f.dewar("validate", file(r.Host+"/db", "")) // it pulls nothing
	expectRejected("validate", f.dir+"/db.tar")
	expectRejected("run", f.dir+"/db.tar")
	expectRejected("run", r.Host+"/db")
	expectRejected("validate", r.Host+"/db")
	f.checkEqual("tasks and volumes", fmt.Sprint(f.glob("tasks/db*"), f.glob("tasks/.storage/*")), "[] []")

	for range 2 {
		f.dewar("run", file(r.Host+"/db", "path: /var/lib/db"))
	}
	f.checkEqual("the rows", f.read("tasks/.storage/db/data/rows"), "row row")
}
