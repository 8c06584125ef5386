package container

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// slowForker is almost always inside fork, which has to copy its 3,000 mappings. It takes the numbers
// of the system call mmap and of its flags. The protections alternate, so that no mappings merge.
const slowForker = `
syscall(%d, 0, 4096, $_ %% 2, %d, -1, 0) for 1..3000;
for (1..500) {
	exec "sleep", 60 unless fork;
	print "forked\n";
}
sleep 60;
`

// A child is missed only if its fork completes between two scans of /proc, so the test tries repeatedly.
func TestKillDuringFork(t *testing.T) {
	needs.Time(t)
	perl := needs.Program(t, "perl")
	for range 10 {
		killForker(t, perl)
	}
}

func killForker(t *testing.T, perl string) {
	script := "$| = 1;" + fmt.Sprintf(slowForker, unix.SYS_MMAP, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	s := Spec{Path: perl, Args: []string{"perl", "-e", script}, Dir: t.TempDir()}
	s.Env = []string{"PATH=" + os.Getenv("PATH")}
	p := start(t, s)
	wait.Until(t, "the first fork", func() bool {
		out, _ := os.ReadFile(filepath.Join(s.Dir, "stdout")) // it is read again
		return strings.Contains(string(out), "forked")
	})
	if err := Kill(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	procs, err := listProcesses()
	if err != nil {
		t.Fatal(err)
	}
	if i := slices.IndexFunc(procs, func(s proc.Stat) bool { return s.Sid == p.Pid && !s.Dead() }); i >= 0 {
		t.Errorf("process %d has survived", procs[i].Pid)
	}
}
