package images

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/registry"
)

// Neither a failed release with another USER, nor gc during its deployment, takes anything from the
// task that the undo brings back.
func TestUndoKeepsImageAndVolume(t *testing.T) {
	images := storageImages(t)
	r := registry.Start(t)
	r.PushLayers("app", registry.Config{User: "web"}, busyboxLayer(t), packLayer(t, "echo 1 >version")) // no other image has this layer
	f := newFixture(t, forRole)
	file := func(processes ...string) string {
		return "name: vault\ncwd: /\nstorage: [{name: data, size: 1MB, path: /srv}]\nprocesses:\n- " + strings.Join(processes, "\n- ")
	}
	app := fmt.Sprintf(`{name: app, image: %s/app, cmdline: "umask 077; test -e /version && echo key >>/srv/keys && wc -l </srv/keys && exec sleep 1000"}`, r.Host)
	f.start("vault", file(app))
	f.waitForOutput("vault", "app")

	broken := fmt.Sprintf(`{name: broken, image: %s77, cmdline: "echo up; until test -e $DEWAR_SANDBOX/fail; do sleep 0.1; done; exit 1", check: {role: readiness, shell: "false"}}`, images)
	output := make(chan string, 1)
	args := []string{"run", "--detach", "--replace", "--atomic", "--user", "nobody", "--task-id", "vault", f.write("broken.yaml", file(broken))}
	go func() {
		out, _ := f.try(args...)
		output <- out
	}()
	f.waitForOutput("vault", "broken")
	f.dewar("gc", "--max-age", "1ms")
	f.write("tasks/vault/sandbox/fail", "")
	if out := <-output; !strings.Contains(out, "was undone") {
		t.Fatalf("the deployment was not undone: %s", out)
	}

	sidecar := fmt.Sprintf(`{name: sidecar, image: %s77, cmdline: "cat /srv/keys || echo denied"}`, images)
	f.start("vault", file(sidecar, app), "--replace")
	f.checkEqual("the sidecar's output", f.waitForOutput("vault", "sidecar"), "denied")
	f.checkEqual("the keys", f.waitForOutput("vault", "app"), "3")
}
