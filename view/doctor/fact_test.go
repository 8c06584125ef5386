package doctor

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/test/support/needs"
)

// CheckAll executes this binary for the network probe, which must not run the tests again.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == network.ProbeStepName {
		os.Exit(network.ProbeStep())
	}
	os.Exit(m.Run())
}

func TestVersionAtLeast(t *testing.T) {
	for release, want := range map[string]bool{
		"5.10.0-28-amd64": true, "5.9.16": false, "6.1.0-18-amd64": true, "4.19.0": false, "10.0-rc1": true,
		"6.18.44-fc-v595": true, "5.11-rc3": true, "5.10+": true, "": false, "new": false,
	} {
		if versionAtLeast(release, 5, 10) != want {
			t.Errorf("versionAtLeast(%q, 5, 10) = %v", release, !want)
		}
	}
}

func TestFacts(t *testing.T) {
	instances := sysctl{"fs.inotify.max_user_instances", 128, "why"}
	for name, c := range map[string]struct {
		fact           Fact
		state          State
		detail, remedy string
	}{
		"a feature":                 {featureFact("f", nil, Bad, "r"), OK, "available", ""},
		"a feature that is missing": {featureFact("f", unix.ENOSYS, Bad, "r"), Bad, "not supported", "r"},
		"a feature that is denied":  {featureFact("f", unix.EPERM, Warn, "r"), Warn, "operation not permitted", "r"},
		"an old kernel":             {kernelVersionFact("4.19.0"), Warn, "4.19.0 is older", "5.10"},
		"no children":               {procChildrenFact(false), Warn, "scanning all processes", "CONFIG_PROC_CHILDREN"},
		"no namespaces":             {userNamespacesFact("0\n", nil), OK, "disabled", ""},
		"namespaces":                {userNamespacesFact("96365\n", nil), OK, "enabled", ""},
		"namespaces, not built":     {userNamespacesFact("", fs.ErrNotExist), OK, "unavailable", ""},
		"files":                     {nofileFact(unix.Rlimit{Cur: 1024, Max: 524288}, nil), OK, "1024 (hard limit 524288)", ""},
		"few files":                 {nofileFact(unix.Rlimit{Cur: 256, Max: 1024}, nil), Warn, "256 (hard limit 1024)", "LimitNOFILE"},
		"processes":                 {nprocFact(unix.Rlimit{Cur: unix.RLIM_INFINITY}, false, nil), OK, "unlimited", ""},
		"few processes":             {nprocFact(unix.Rlimit{Cur: 64}, false, nil), Warn, "64 processes", "ulimit -u"},
		"few processes, root":       {nprocFact(unix.Rlimit{Cur: 64}, true, nil), OK, "64", ""},
		"inotify":                   {instances.evaluate("128\n", nil), OK, "128", ""},
		"little inotify":            {instances.evaluate("8\n", nil), Warn, "8: why", "sysctl -w fs.inotify.max_user_instances=128"},
		"no inotify":                {instances.evaluate("", fs.ErrNotExist), Warn, "cannot read", ""},
		"overcommit":                {overcommitFact("0\n", nil), OK, "0", ""},
		"no overcommit":             {overcommitFact("2\n", nil), Warn, "shim from forking", "overcommit_memory=0"},
		"the clock":                 {clockFact(0, nil, time.Hour), OK, "booted 1h0m0s ago", ""},
		"clock not synchronized":    {clockFact(timeError, nil, time.Hour), Warn, "not synchronized", "chrony"},
		"no clock":                  {clockFact(-1, unix.EPERM, time.Hour), Warn, "not permitted", ""},
		"free space":                {freeSpaceFact(10<<30, 20<<30), OK, "10.0 GB of 20.0 GB", ""},
		"disk full":                 {freeSpaceFact(1<<20, 20<<30), Warn, "1.0 MB", "dewar gc"},
		"inodes":                    {freeInodesFact(1<<20, 1<<21), OK, "1048576 of 2097152", ""},
		"few inodes":                {freeInodesFact(7, 1<<21), Warn, "7 of", "dewar gc"},
		"inodes as needed":          {freeInodesFact(0, 0), OK, "on demand", ""},
		"root not writable":         {rootAccessFact("/x", "/x", unix.EACCES), Bad, "/x: permission denied", "--root"},
		"root missing":              {rootAccessFact("/x/y", "/x", nil), OK, "first task", ""},
		"a version":                 {versionFact("dewar-executor", "/bin/e", "v1", versionOutput{"dewar-executor v1\n", nil}), OK, "version v1", ""},
		"another version":           {versionFact("dewar-executor", "/bin/e", "v2", versionOutput{"dewar-executor v1\n", nil}), Warn, "is version v1, but this binary is version v2", "same version"},
		"wrong binary":              {versionFact("dewar-executor", "/bin/e", "v2", versionOutput{"ls (GNU) 9\n", nil}), Bad, "is not dewar-executor", "reinstall"},
		"does not run":              {versionFact("dewar-executor", "/bin/e", "v2", versionOutput{"", errors.New("exec format error")}), Bad, "exec format error", "reinstall"},
	} {
		checkFact(t, name, c.fact, c.state, c.detail, c.remedy)
	}
}

// TestCheckAll checks the current host: every fact must have a unique name and a one-line
// description.
func TestCheckAll(t *testing.T) {
	needs.Time(t)
	dir := t.TempDir()
	facts := CheckAll(t.Context(), Options{Root: dir + "/tasks", Programs: Programs{Err: errors.New("dewar-shim not found in /nowhere")}, Version: "v1"})
	seen := map[string]bool{}
	for _, f := range facts {
		t.Logf("%+v", f)
		if seen[f.Name] || f.Name == "" || f.Detail == "" || strings.ContainsAny(f.Detail+f.Remedy, "\n") {
			t.Errorf("duplicate or malformed fact %+v", f)
		}
		if strings.Contains(f.Detail, "unexpected result") {
			t.Errorf("the network probe did not run: %+v", f)
		}
		seen[f.Name] = true
	}
	for _, name := range []string{"cgroup mode", "pidfd_open", "limit nofile", "clock", "tasks", "disk quota", "programs"} {
		if !seen[name] {
			t.Errorf("missing fact %q", name)
		}
	}
	if !AnyBad(facts) {
		t.Error("AnyBad = false with missing binaries, want true")
	}
	if AnyBad([]Fact{warnFact("a", "b", "c"), okFact("d", "e")}) {
		t.Error("AnyBad = true with only a warning, want false")
	}
}

func TestAgentDiskQuota(t *testing.T) {
	const dir = "/dev/shm" // has no project quotas
	for _, f := range checkAgentDisk(dir) {
		if f.Name == "agent disk quota" && strings.Contains(f.Remedy, dir) {
			return
		}
	}
	t.Errorf("no fact explains that %s has no quotas", dir)
}
