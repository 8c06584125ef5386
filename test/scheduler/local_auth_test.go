package scheduler

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// post sends JSON, as any program on this host could, and returns the status.
func post(t *testing.T, url, body string) int {
	t.Helper()
	resp, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

// A local cluster runs jobs as the user who started it, so its scheduler, Mesos master
// and agents accept jobs only from that user. Programs of that user need no further
// credentials.
func TestLocalTakesJobsOfItsUserOnly(t *testing.T) {
	f := startLocal(t, "--agents", "1", localFile(t))
	const job = "/v1/jobs/anybody/test/web"
	f.waitFor("the job of the file", func() bool { return f.Do(t.Context(), http.MethodGet, job, nil, nil) == nil })
	if err := f.Do(t.Context(), http.MethodPost, job+"/scale", map[string]int{"instances": 1}, nil); err != nil {
		t.Errorf("scale as the cluster's owner: %v", err)
	}
	secrets, err := filepath.Glob(filepath.Join(f.temporary, "dewar-local-*/[tc]*"))
	if err != nil || len(secrets) != 3 {
		t.Fatalf("got %v, %v; want 3 secrets", secrets, err)
	}
	for _, path := range secrets {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v %v, want mode 0600", path, info.Mode(), err)
		}
	}
	if code := post(t, "http://"+f.address+job+"/scale", `{"instances": 2}`); code != http.StatusUnauthorized {
		t.Errorf("scale without a token: got status %d, want 401", code)
	}
	for part, path := range map[string]string{"": "/api/v1/scheduler", "agent-0": "/api/v1/executor"} {
		port, err := os.ReadFile(filepath.Join(filepath.Dir(secrets[0]), "mesos", part, "port"))
		if err != nil {
			t.Fatal(err)
		}
		if code := post(t, "http://127.0.0.1:"+string(port)+path, `{"type": "SUBSCRIBE"}`); code != http.StatusUnauthorized {
			t.Errorf("subscribe at %s without a secret: unexpected status %d", path, code)
		}
	}

	t.Run("another user", func(t *testing.T) {
		needs.Root(t)
		dir, err := os.MkdirTemp("", "dewar-another-user")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		program, err := os.ReadFile(programs.Path(t, "dewar"))
		if err != nil {
			t.Fatal(err)
		}
		dewar := filepath.Join(dir, "dewar")
		if err := os.WriteFile(dewar, program, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		const nobody = 65534
		for verb, status := range map[string]int{"list": 0, "kill anybody/test/web": 100} {
			c := exec.Command(dewar, append([]string{"job"}, strings.Fields(verb)...)...)
			c.Env = []string{"DEWAR_SCHEDULER=http://" + f.address, "HOME=/"}
			c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != status {
				t.Errorf("dewar job %s: %v\n%s", verb, c.ProcessState, out)
			}
		}
	})
	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := f.cluster.Wait(); err != nil {
		t.Error(err)
	}
}

// The owner of a local cluster can rehearse a limited token.
func TestLocalUsesGivenToken(t *testing.T) {
	dir := t.TempDir()
	f := startLocal(t, "--agents", "1", "--dir", dir)
	for _, role := range []string{"api", "www"} {
		f.mustDo(http.MethodPost, "/v1/jobs", []byte(`jobs: [{role: `+role+`, environment: prod, name: web, service: true,
  task: {resources: {cpu: 1000, ram: 64MB}, processes: [{name: p, cmdline: never placed}]}}]`), nil)
	}
	token, line, err := client.NewLimitedToken("ci", []string{"api"})
	if err != nil {
		t.Fatal(err)
	}
	tokens, err := os.ReadFile(filepath.Join(dir, "tokens"))
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "tokens"), append(tokens, line...), 0o600), os.WriteFile(tokenFile, []byte("\ufeff"+token+"\r\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	exported, err := f.dewar("token").Output()
	if err != nil {
		t.Fatal(err)
	}
	// The scheduler responds a moment before the cluster accepts commands.
	f.waitFor("the restart", func() bool { return f.dewar("restart-scheduler").Run() == nil })
	f.waitFor("the next scheduler", func() bool { _, status := f.runCLI("job", "why", "api/prod/web"); return status == 0 })
	for _, c := range []struct {
		env, key string
		status   int
		want     string
	}{
		{"DEWAR_TOKEN= " + token + "\n", "www/prod/web", 100, "token ci is limited to the jobs of api"},
		{"DEWAR_TOKEN_FILE=" + tokenFile, "www/prod/*", 100, "matches none of them"},
		{"DEWAR_TOKEN=" + token, "*/prod/web", 0, "skipping 1 job of other roles"},
		{"DEWAR_TOKEN=for-another-cluster", "www/prod/web", 0, "does not know the specified token"},
		{"DEWAR_TOKEN=" + string(exported), "www/prod/web", 0, "killing all instances"},
		{"DEWAR_TOKEN_FILE=/dev/null", "www/prod/web", 0, "the token file /dev/null is empty"},
	} {
		cmd := exec.Command(programs.Path(t, "dewar"), "job", "kill", c.key)
		cmd.Env = []string{"DEWAR_SCHEDULER=http://" + f.address, c.env}
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.status || strings.Count(string(out), c.want) != 1 {
			t.Errorf("kill %s with %q: %v, want status %d and %q in:\n%s", c.key, c.env, cmd.ProcessState, c.status, c.want, out)
		}
	}
	_, port, _ := net.SplitHostPort(f.address)
	other := client.Client{Token: "for-another-cluster"}
	if got, err := other.TokenFor(t.Context(), "http://127.0.0.2:"+port); got != other.Token || err != nil {
		t.Errorf("the token for the same port of another address is %q, %v; want %q", got, err, other.Token)
	}
	if err := errors.Join(f.cluster.Process.Signal(syscall.SIGINT), f.cluster.Wait()); err != nil {
		t.Error(err)
	}
}

// The token of a new cluster is available to its user as soon as the scheduler serves requests.
func TestLocalHasTokenAtOnce(t *testing.T) {
	f := startLocal(t, "--agents", "1")
	f.waitFor("a leader", func() bool {
		resp, err := http.Get("http://" + f.address + "/leader")
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	err := f.Do(t.Context(), http.MethodPost, "/v1/jobs/anybody/test/web/kill", struct{}{}, nil)
	if refused, ok := errors.AsType[*client.StatusError](err); !ok || refused.Code != http.StatusNotFound {
		t.Errorf("kill an unknown job: %v", err)
	}
	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := f.cluster.Wait(); err != nil {
		t.Error(err)
	}
}
