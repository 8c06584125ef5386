package images

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// Files and artifacts belong to the image's user, and a file with an absolute path is read-only.
func TestFilesInImage(t *testing.T) {
	image := pushSmallImage(t, "web")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "artifact\n") }))
	t.Cleanup(server.Close)
	forEachMode(t, allModes, func(t *testing.T, f *fixture) {
		f.start("a", "name: t\nimage: "+image+`
isolation: {network: none}
cwd: "{{task.sandbox}}/lib"
artifacts: [{url: `+server.URL+`/a.jar, dest: lib/, mode: 600}]
files:
  - {path: /etc/shop/db.conf, content: "mounted\n", mode: 600}
  - {path: conf/db.conf, content: "written\n", mode: 600}
processes: [{name: main, argv: [sh, -c, 'echo up; exec sleep 1000']}]
`)
		f.waitForOutput("a", "main")
		const paths = " /etc/shop/db.conf $DEWAR_SANDBOX/conf/db.conf $DEWAR_SANDBOX/lib/a.jar"
		f.checkEqual("contents", f.exec("a", "cat"+paths), "mounted written artifact")
		f.checkEqual("file in cwd", f.exec("a", "cat a.jar"), "artifact")
		f.checkEqual("owners", f.exec("a", "stat -c %u:%a"+paths), "12:600 12:600 12:600")
		f.checkEqual("writing", f.exec("a", "touch /etc/shop/db.conf 2>&1 || true"), "touch: /etc/shop/db.conf: Read-only file system")
		f.dewar("kill", "a")
		f.removeAll(image)
	})
}
