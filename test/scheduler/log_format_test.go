package scheduler

import (
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// A node follows the steps of docs/operations/upgrading.md. The release starts with the limit
// on the log format already in place, and again after this version has written to the log.
func TestUpgradeAndDowngradeWithMaxLogFormat(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/operations/upgrading.md")
	if err != nil {
		t.Fatal(err)
	}
	variable := regexp.MustCompile(`Environment=(\w+=)\d`).FindSubmatch(page)
	if variable == nil {
		t.Fatal("the page sets no environment variable")
	}
	for _, release := range programs.Releases {
		t.Run(release.String(), func(t *testing.T) {
			released := release.Dir(t) // may skip the test
			f := newCluster(t, 2, false)
			n := f.newNode()
			n.wrapper = []string{"env", string(variable[1]) + strconv.Itoa(release.LogFormat)}
			n.bin = released
			f.startNode(n)
			f.node = n
			web := f.create("web", 1, "exec sleep 1000")
			f.waitFor("a running instance", func() bool { return len(f.running(web)) == 1 })

			for _, step := range []struct{ name, bin string }{{"upgrade", ""}, {"downgrade", released}} {
				before := f.running(web)
				n.kill()
				n.bin = step.bin
				n.start()
				instances := len(before) + 1
				f.mustDo(http.MethodPost, web+"/scale", map[string]int{"instances": instances}, nil)
				f.waitFor("another instance after the "+step.name, func() bool { return len(f.running(web)) == instances })
				after := f.running(web)
				for instance, task := range before {
					if after[instance].ID != task.ID {
						t.Errorf("instance %d runs task %s after the %s, want %s", instance, after[instance].ID, step.name, task.ID)
					}
				}
			}
		})
	}
}
