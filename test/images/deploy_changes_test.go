package images

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/registry"
)

// A tag that has moved is a change once it has been pulled.
func TestDeployComparesImages(t *testing.T) {
	requireImages(t)
	t.Parallel()
	r := registry.Start(t)
	push := func(version string) {
		r.PushLayers("app", registry.Config{User: "web"}, busyboxLayer(t), packLayer(t, "echo $1 >version", version))
	}
	f := newFixture(t, asRoot)
	t.Cleanup(func() { _, _ = f.try("kill", "app") }) // it may not have started
	file := f.write("app.yaml", "name: app\nimage: "+r.Host+"/app\ncwd: /\nprocesses: [{name: web, cmdline: exec sleep 1000}]")
	deploy := func(wantOutput, wantVersion string) {
		t.Helper()
		if out := f.dewar("deploy", "--watch", "0", file); !strings.Contains(out, wantOutput) {
			t.Errorf("the output lacks %q: %s", wantOutput, out)
		}
		f.checkEqual("the version", f.dewar("exec", "app", "--", "cat", "/version"), wantVersion)
	}
	push("1")
	deploy("app-", "1")
	push("2")
	deploy("is unchanged", "1")
	f.dewar("image", "pull", r.Host+"/app")
	deploy("differs in image ", "2")
}
