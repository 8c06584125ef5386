package cluster_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestEnvironmentsGuide runs the commands of "Staging and production" on its files.
func TestEnvironmentsGuide(t *testing.T) {
	needs.Time(t)
	guide := string(must(os.ReadFile("../../docs/guides/deployments.md")))
	_, page, found := strings.Cut(guide, "\n## Staging and production\n")
	if !found {
		t.Fatal("the guide has no section on staging and production")
	}
	page, _, _ = strings.Cut(page, "\n## ")
	run(t, cluster.Config{}, func(f fixture) {
		write := func(name, text string) string {
			path := filepath.Join(f.Dir, name)
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				f.Fatal(err)
			}
			return path
		}
		write("server.py", "pass")
		replacements := []string{"$COMMIT", "0123456"}
		for _, m := range regexp.MustCompile("(?s)`([a-z.]+)`:\n\n```yaml\n(.*?)```").FindAllStringSubmatch(page, -1) {
			replacements = append(replacements, m[1], write(m[1], m[2]))
		}
		expand := strings.NewReplacer(replacements...).Replace
		deploy := expand("job run notes.yaml --bind version=1")
		f.expect(100, deploy, "environment")
		f.expect(100, deploy+" --bind-file "+write("missing.yaml", "{role: notes, environment: prod, replicas: 3}"), "instances")
		deploy += expand(" --bind-file prod.yaml")
		f.expect(100, deploy+" --bind memory=1GB", "{{memory}} is not used")
		f.expect(100, deploy+" --bind-file "+write("typo.yaml", "rams: 1GB"), "{{ram}} has its default")
		f.expect(0, "job list", "no jobs found")
		f.expect(0, deploy)
		for _, m := range regexp.MustCompile(`(?m)^dewar (.*)`).FindAllStringSubmatch(page, -1) {
			f.expect(0, expand(m[1]))
		}
		f.awaitRunning("notes-staging/staging/web", 1)
		f.awaitRunning("notes/prod/web", 3)
		f.expect(0, "job inspect notes/prod/web", "version 0123456")
	})
}

func TestJobsThatLeftTheFile(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		service := serviceOf(1, "cmdline: serve")
		old := f.create("old", service)
		f.Dewar("job", "stop", "--wait", f.create("stopped", service))
		f.Dewar("job", "run", f.JobFile("report", `cron_schedule: "0 0 1 6 *", `+taskOf("cpu: 0.1", "cmdline: serve")))
		path := f.JobFile("web", service)
		for _, args := range [][]string{{"job", "run", path}, {"job", "diff", path, "web"}} {
			if output := f.Dewar(args...); strings.Contains(output, old) {
				f.Errorf("%s names other jobs:\n%s", args, output)
			}
		}
		f.expect(0, "job diff "+path, "not in the file: www/prod/old, www/prod/report;")
		f.awaitRunning(old, 1)
	})
}

func TestHistoryAfterRollback(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		deploy := func(status int, database, canary string) {
			f.Helper()
			fields := serviceOf(3, "cmdline: serve, env: {DB: "+database+"}") + ", sla_policy: {count: 2}, update_config: {canary: " + canary + "}"
			f.expect(status, "job run --reason to-"+database+" "+f.JobFile("web", fields))
		}
		deploy(0, "one", "0")
		deploy(0, "two", "0")
		deploy(6, "three", "1")
		f.Dewar("job", "rollback", web)
		f.awaitUpdate(web)
		f.expect(5, "job revert --dry-run web", "already rolled back")
		f.expect(0, "job revert --dry-run --to 1 web", "would revert to revision 1", `"two" → "one"`)
		deploy(0, "three", "0")
		f.expect(0, "job revisions --diff web", "revision 4, compared with revision 2", "revision 3, compared with revision 2")
		_, page := f.Get(f.Client.URLs[0] + "/jobs/" + web + "/versions")
		if card, _, _ := strings.Cut(page, "Full configuration"); !strings.Contains(card, "env.DB") || !strings.Contains(card, "to-three") {
			f.Errorf("the newest revision lacks its change or its reason:\n%s", card)
		}
		deploy(6, "four", "1")
		f.Dewar("update", "abort", web)
		f.expect(0, "job revert --dry-run web", "would revert to revision 4", "1 instance with revision 5", `"four" → "three"`)

		f.expect(0, "job scale "+web+" 1", "has count: 2")
		f.Dewar("job", "stop", "--wait", web)
		f.Dewar("job", "rm", web)
		f.expect(0, "cluster events --no-follow www/*/*", time.Now().Format(time.DateOnly), " created ", " job="+web)
	})
}
