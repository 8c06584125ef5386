package scheduler

import (
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

// post sends JSON, as any program on this machine could, and returns the status.
func post(t *testing.T, url, body string) int {
	t.Helper()
	answer, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	return answer.StatusCode
}

// A local cluster runs jobs as the user who started it, so its scheduler, Mesos master
// and agents accept jobs only from that user. Programs of that user need no further
// credentials.
func TestLocalTakesJobsOfItsUserOnly(t *testing.T) {
	w := startLocal(t, "--agents", "1", localFile(t))
	const job = "/v1/jobs/anybody/test/web"
	w.await("the job of the file", func() bool { return w.Do(t.Context(), "GET", job, nil, nil) == nil })
	if err := w.Do(t.Context(), "POST", job+"/scale", map[string]int{"instances": 1}, nil); err != nil {
		t.Errorf("its user scales a job: %v", err)
	}
	secrets, err := filepath.Glob(filepath.Join(w.temporary, "dewar-local-*/[tc]*"))
	if err != nil || len(secrets) != 3 {
		t.Fatal(secrets, err)
	}
	for _, path := range secrets {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v %v", path, info.Mode(), err)
		}
	}
	if code := post(t, "http://"+w.address+job+"/scale", `{"instances": 2}`); code != http.StatusUnauthorized {
		t.Errorf("a client without a token scales a job: %d", code)
	}
	for part, path := range map[string]string{"": "/api/v1/scheduler", "agent-0": "/api/v1/executor"} {
		port, err := os.ReadFile(filepath.Join(filepath.Dir(secrets[0]), "mesos", part, "port"))
		if err != nil {
			t.Fatal(err)
		}
		if code := post(t, "http://127.0.0.1:"+string(port)+path, `{"type": "SUBSCRIBE"}`); code != http.StatusUnauthorized {
			t.Errorf("a client without a secret subscribes at %s: %d", path, code)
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
			c.Env = []string{"DEWAR_SCHEDULER=http://" + w.address, "HOME=/"}
			c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != status {
				t.Errorf("dewar job %s: %v\n%s", verb, c.ProcessState, out)
			}
		}
	})
	if err := w.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := w.cluster.Wait(); err != nil {
		t.Error(err)
	}
}

// As soon as the scheduler of a new cluster answers, programs of its user find the token
// that it requires.
func TestLocalHasTokenAtOnce(t *testing.T) {
	w := startLocal(t, "--agents", "1")
	w.await("a leader", func() bool {
		answer, err := http.Get("http://" + w.address + "/leader")
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	})
	err := w.Do(t.Context(), "POST", "/v1/jobs/anybody/test/web/kill", struct{}{}, nil)
	if refused, ok := errors.AsType[*client.Refused](err); !ok || refused.Code != http.StatusNotFound {
		t.Errorf("asked to kill an unknown job, it says: %v", err)
	}
	if err := w.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if err := w.cluster.Wait(); err != nil {
		t.Error(err)
	}
}
