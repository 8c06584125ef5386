//go:build linux

package pull

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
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
	files := t.TempDir()
	shell(t, files, `for size in 4 72; do truncate -s ${size}M zeros; tar c zeros | zstd --long >$size.tar.zst; done
		tar c zeros | for size in 16 24 32 1; do head -c ${size}M | xz --lzma2=preset=0,dict=${size}MiB; done >streams.tar.xz`)
	for name, want := range map[string]string{"4.tar.zst": "", "streams.tar.xz": "", "72.tar.zst": "unpacking ran out of memory (limit 56MB)"} {
		checkUnpackInCgroup(t, files+"/"+name, 56<<20, 0, want)
	}
}

// Only the swap that the cgroup may use counts, not all that the host has.
func TestArtifactWithSwap(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	needs.Swap(t)
	// An empty tar with 40 MB of padding, in a zstd frame with a window of 128 MB (RFC 8878). It
	// writes no files, which a guest would keep in memory.
	const frameHeader, zeroBlock, lastBlock = "\x28\xb5\x2f\xfd\x00\x88", "\x02\x00\x10\x00", "\x01\x00\x00"
	archive := t.TempDir() + "/padded.tar.zst"
	if err := os.WriteFile(archive, []byte(frameHeader+strings.Repeat(zeroBlock, 40*8)+lastBlock), 0o644); err != nil {
		t.Fatal(err)
	}
	checkUnpackInCgroup(t, archive, 32<<20, 0, "unpacking ran out of memory (limit 32MB)")
	checkUnpackInCgroup(t, archive, 32<<20, 64<<20, "")
}

// checkUnpackInCgroup unpacks an archive under memory limits. want is the expected error, or "".
func checkUnpackInCgroup(t *testing.T, archive string, ram, swap int64, want string) {
	t.Helper()
	host := must(cgroup.Detect())
	if memory := host.Controllers["memory"]; !memory.Usable {
		t.Skip(needs.ReasonKernel + "the memory controller: " + memory.Reason)
	}
	dir := t.TempDir()
	tree := cgroup.Open(must(host.Locate(dir)))
	group := tree.Process("unpack")
	if len(must(host.ForeignProcs(os.Getpid()))) > 0 {
		t.Skip(needs.Prefix + "a cgroup without other processes")
	}
	self := must(host.ForeignProcs()) // on v2, the test must leave the parent cgroup
	if err := errors.Join(tree.Create(self...), group.Create()); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := tree.RemoveAll(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	must(group.Limit(cgroup.Limits{RAM: ram, Swap: &swap, Defaults: map[cgroup.Resource]bool{cgroup.Swap: swap == 0}}))
	unified, procsFiles := group.Entry()
	if unified != "" {
		procsFiles = append(procsFiles, unified+"/cgroup.procs")
	}

	h := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, archive) })
	template := h.command(dir, h.launch("www", task.Artifact{URL: h.server.URL + "/" + filepath.Base(archive)}))
	cmd := exec.Command("sh", "-c", `for file in $0; do echo $$ >"$file"; done; exec "$@"`,
		strings.Join(procsFiles, " "), programs.Path(t, "dewar-image"), "artifacts", dir)
	cmd.Env = template.Env
	cmd.Stdin = template.Stdin
	out, err := cmd.CombinedOutput()
	if (err == nil) != (want == "") || !strings.Contains(string(out), want) || strings.Contains(string(out), "transient") {
		t.Errorf("%s with %d bytes of swap: %v: %s; want %q", filepath.Base(archive), swap, err, out, want)
	}
}
