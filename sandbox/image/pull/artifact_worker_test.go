//go:build linux

package pull

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/wait"
)

func TestArtifactWithFullDisk(t *testing.T) {
	needs.Root(t)
	h := newArtifactHost(t, serveArtifact)
	var mount string
	h.store, mount = smallStore(t, "4k")
	h.install(h.verified("www"))
	if _, err := os.Stat(h.cached("www")); err == nil {
		t.Error("the full cache keeps a partial download")
	}

	out, err := h.command(mount, h.verified("www")).CombinedOutput()
	if got := string(out); err == nil || strings.Contains(got, "/proc/self") || !strings.Contains(got, "failed: write "+mount+"/") || !strings.Contains(got, "transient") {
		t.Errorf("with a full sandbox: %v: %s; want a transient error that names %s", err, out, mount)
	}
}

func TestUnsupportedArtifact(t *testing.T) {
	h := newArtifactHost(t, func(_ int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "Rar!\x1a\x07\x01\x00") })
	out := h.fail(h.launch("www", task.Artifact{URL: h.server.URL + "/a.zip"}))
	if !strings.Contains(out, "RAR format is not supported") || !strings.Contains(out, "unpack: false") {
		t.Errorf("got %q, want the format and the remedy", out)
	}
}

func TestKilledWorker(t *testing.T) {
	parent := make(chan int, 1)
	h := newArtifactHost(t, func(int, http.ResponseWriter, *http.Request) {
		pid := <-parent
		for _, p := range must(proc.Descendants([]int{pid}, 0)) {
			if p.Pid != pid {
				_ = syscall.Kill(p.Pid, syscall.SIGKILL) // as the kernel does for lack of memory
			}
		}
	})
	var out strings.Builder
	cmd := h.command(t.TempDir(), h.verified("www"))
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	parent <- cmd.Process.Pid
	if err := cmd.Wait(); err == nil || !strings.Contains(out.String(), "unpacking ran out of memory") {
		t.Errorf("%v: %s; want memory as the likely cause", err, &out)
	}
}

// A large window costs only as much memory as the archive fills, and windows do not add up.
func TestArtifactUnderMemoryLimit(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	needs.Program(t, "xz")
	needs.Program(t, "zstd")
	if hasFreeSwap() {
		t.Skip(needs.ReasonKernel + "a host without swap")
	}
	program := programs.Path(t, "dewar-image")
	group := needs.CgroupV1(t, "memory")[0] + fmt.Sprintf("/unpack-%d", os.Getpid())
	if err := errors.Join(os.Mkdir(group, 0o755), os.WriteFile(group+"/memory.limit_in_bytes", []byte("56M"), 0)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.Until(t, "the cgroup to be removed", func() bool { return os.Remove(group) == nil }) })
	files := t.TempDir()
	shell(t, files, `for size in 4 72; do truncate -s ${size}M zeros; tar c zeros | zstd --long >$size.tar.zst; done
		tar c zeros | for size in 16 24 32 1; do head -c ${size}M | xz --lzma2=preset=0,dict=${size}MiB; done >streams.tar.xz`)
	h := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, files+r.URL.Path) })
	for name, want := range map[string]string{"4.tar.zst": "", "streams.tar.xz": "", "72.tar.zst": "unpacking ran out of memory (limit 56MB)"} {
		dir := t.TempDir()
		template := h.command(dir, h.launch("www", task.Artifact{URL: h.server.URL + "/" + name}))
		cmd := exec.Command("sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, group, program, "artifacts", dir)
		cmd.Env, cmd.Stdin = template.Env, template.Stdin
		out, err := cmd.CombinedOutput()
		if (err == nil) != (want == "") || !strings.Contains(string(out), want) || strings.Contains(string(out), "transient") {
			t.Errorf("%s: %v: %s; want %q", name, err, out, want)
		}
	}
}
