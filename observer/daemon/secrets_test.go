package daemon

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

var tagRE = regexp.MustCompile(`<[^>]*>`)

func TestPagesAndNotificationsRevealNothing(t *testing.T) {
	needs.Time(t)
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	t.Setenv("DEWAR_SECRETS", dir)
	h := newHost(t)
	h.must(os.Mkdir(filepath.Join(dir, me.Username), 0o700))
	logs := leaky.Sample(t, 10)
	for i, log := range logs {
		id := fmt.Sprint("leaky", i)
		logPath := filepath.Join(dir, id+".log")
		h.must(os.WriteFile(filepath.Join(dir, me.Username, id), []byte(log.Secret), 0o600))
		h.must(os.WriteFile(logPath, []byte(log.Text), 0o600))
		h.run(id, fmt.Sprintf(`
notify: {command: 'cat >%[1]s.new && mv %[1]s.new %[1]s.json'}
processes: [{name: web, cmdline: 'cat %[1]s >&2; exit 1', secrets: {PASSWORD: %[2]s}}]`, logPath, id))

		var notification []byte
		wait.Until(t, "the notification", func() bool {
			notification, err = os.ReadFile(logPath + ".json")
			return err == nil
		})
		if !strings.Contains(string(notification), "stderr") {
			t.Errorf("the notification quotes nothing: %s", notification)
		}
		leaky.Check(t, "the notification", string(notification))
		for path, want := range map[string]string{"/": id, "/tasks/" + id: "stderr of web/0", "/tasks/" + id + "/processes/web": "stderr of web/0"} {
			leaky.Check(t, path, tagRE.ReplaceAllString(h.waitForPage(path, want), ""))
		}
	}

	// Pages read the log at each request, so one failed task is enough for many more logs.
	token := h.signIn().User
	logPath := task.Dir(filepath.Join(h.root, "leaky0")).Logs(task.RunID{Process: "web"}) + "/stderr"
	rapid.Check(t, func(t *rapid.T) {
		if err := os.WriteFile(logPath, []byte(logs[0].Redraw(t)), 0o600); err != nil {
			t.Fatal(err)
		}
		path := rapid.SampledFrom([]string{"/tasks/leaky0", "/tasks/leaky0/processes/web"}).Draw(t, "page")
		_, page := h.get(path, token)
		if !strings.Contains(page, "stderr of web/0") {
			t.Fatalf("%s quotes nothing:\n%s", path, page)
		}
		leaky.Check(t, path, tagRE.ReplaceAllString(page, ""))
	})
}
