package scheduler

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// A scheduler that cannot enforce a token's limit rejects that token, and only that one.
func TestReleasedSchedulersRejectLimitedToken(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	unlimited, line := client.NewToken("ada", v1.RoleDeploy)
	limited, limitedLine, err := client.NewLimitedToken("ci", []string{"www"})
	if err != nil {
		t.Fatal(err)
	}
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte(limitedLine+"\n"+line+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, release := range programs.Releases[:2] {
		t.Run(release.String(), func(t *testing.T) {
			f := newCluster(t, 1, true)
			n := f.newNode()
			n.bin, n.options = release.Dir(t), append(n.options, "--tokens", tokens)
			f.Token = unlimited
			f.startNode(n)
			f.create("web", 1, "serve")
			for _, token := range []string{limited, "dewar:roles=www " + limited} { // the second is the hashed text
				_, err := (&client.Client{URLs: f.URLs, Token: token, RetryTimeout: waitTimeout}).ListJobs(t.Context(), "")
				if e, ok := errors.AsType[*client.StatusError](err); !ok || e.Code != http.StatusUnauthorized {
					t.Errorf("with token %q: got %v, want status 401", token, err)
				}
			}
		})
	}
}
