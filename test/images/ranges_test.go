package images

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/userns"
)

// firstID returns where a task's range begins; 0 if it has none.
func (h *home) firstID(id string) int {
	c, _ := userns.Claimed(h.dir + "/tasks/" + id)
	return c.First
}

// claim returns the path of the link by which a task has its range.
func (h *home) claim(id string) string {
	return fmt.Sprint(userns.DefaultPool.Claims, "/", h.firstID(id))
}

// says checks a part of what dewar prints, whether it fails or not.
func (h *home) says(want string, args ...string) {
	h.t.Helper()
	if out, _ := h.try(args...); !strings.Contains(out, want) {
		h.t.Errorf("dewar %s does not say %q: %s", args[0], want, out)
	}
}

// No task begins with ids that a user has. One that has begun keeps its range.
func TestPoolOfRanges(t *testing.T) {
	needed(t)
	h := newHome(t, asRoot)
	h.prefix = []string{"unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/subuid; exec "$@"`, h.write("subids", "")}
	h.must(os.Chmod(h.dir, 0o755))
	const head = "name: t\nisolation: {users: private}\n"
	short := h.write("short.yaml", head+"processes: [{name: main, argv: [id]}]")
	h.says("its id 1900000000 is among 1879048192 to", "run", "--user", "77:1900000000", short)

	h.start("a", head+"processes: [{name: main, argv: [sh, -c, 'echo up; exec sleep 600']}]")
	h.printed("a", "main")
	h.write("subids", "anna:1900000000:65536\n")
	h.says("/etc/subuid gives anna some of the ids", "run", short)
	h.says("warn private users /etc/subuid gives anna", "doctor")
	h.must(os.Remove(h.claim("a")))
	var status struct{ Brain int }
	if err := json.Unmarshal([]byte(h.dewar("status", "a", "--json")), &status); err != nil || status.Brain <= 0 {
		t.Fatalf("its supervisor is %d, %v", status.Brain, err)
	}
	h.must(syscall.Kill(status.Brain, syscall.SIGKILL))
	h.until("the next supervisor has claimed the range again", func() bool {
		holder, _ := os.Readlink(h.claim("a"))
		return holder == h.dir+"/tasks/a"
	})

	h.start("b", head+"processes: [{name: main, max_failures: 0, min_duration: 100ms, argv: [sh, -c, 'mktemp && touch ~/made']}]")
	h.until("it has found no range", func() bool { return strings.Contains(h.read("tasks/b/brain.log"), "anna") })
	h.write("subids", "")
	h.until("it goes on when there is one", func() bool { return len(h.glob("tasks/b/sandbox/made")) > 0 })

	h.write("ids", h.read("tasks/a/ids"))
	h.must(os.Chown(h.dir, nobody, nobody))
	if c, err := userns.Claimed(h.dir); err == nil {
		t.Errorf("a user's directory names the range %v", c)
	}
	h.must(os.Chown(h.dir, 0, 0))
}
