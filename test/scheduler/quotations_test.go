package scheduler

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// leakyService prints a file and exits, unless it works.
const leakyService = `
jobs:
  - role: www
    environment: test
    name: shop
    service: true
    update_config: {watch: 1s}
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes:
        - name: web
          cmdline: '{{works}} && exec sleep 1000; cat {{log}} >&2; exit 1'
          secrets: {PASSWORD: password}
`

// markupRE matches the tags of a page, and its view of the log, which shows output as it was written.
var markupRE = regexp.MustCompile(`(?s)<div id="log".*?</div></div>|<[^>]*>`)

func TestReportsAndPagesOfJobRevealNothing(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "job.yaml")
	secret := filepath.Join(dir, "www/password")
	logPath := filepath.Join(dir, "log")
	err := errors.Join(os.Mkdir(filepath.Dir(secret), 0o700), os.WriteFile(secret, []byte("kettle-4471"), 0o600), os.WriteFile(file, []byte(leakyService), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEWAR_SECRETS", dir)
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1")
	f.waitFor("the scheduler", func() bool { _, err := f.ListJobs(t.Context(), ""); return err == nil })
	c := f.newCLIUser()
	c.dewar(0, "job", "run", file, "--bind", "works=true", "--bind", "log="+logPath)
	for _, log := range leaky.Sample(t, 3) {
		if err := errors.Join(os.WriteFile(secret, []byte(log.Secret), 0o600), os.WriteFile(logPath, []byte(log.Text), 0o600)); err != nil {
			t.Fatal(err)
		}
		leaky.Check(t, "job run", c.dewar(1, "job", "run", file, "--bind", "works=false", "--bind", "log="+logPath))
		report := c.dewar(0, "job", "why", "shop")
		c.checkContains(report, "had logged:\n  | web: ")
		leaky.Check(t, "job why", report)
		for _, path := range []string{"/", "/history", "/jobs/www/test/shop", "/jobs/www/test/shop/versions", "/jobs/www/test/shop/0"} {
			page := readPage(t, "http://"+f.address+path)
			if !strings.Contains(page, "shop") {
				t.Errorf("%s lacks the job:\n%s", path, page)
			}
			leaky.Check(t, path, markupRE.ReplaceAllString(page, ""))
		}
	}
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

func readPage(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s, %v", url, response.Status, err)
	}
	return string(body)
}
