package test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

const module = "github.com/dewarhq/dewar/"

// architecturePage has the order of the directories, in the table under the heading "Layers".
const architecturePage = "../docs/contributing/architecture.md"

// restricted lists packages that only some of ours may depend on, directly or indirectly. Both
// columns are space-separated paths that include everything below them.
var restricted = []struct{ pkgs, users, reason string }{
	{"github.com/spf13/cobra", "cli cmd local/console observer/daemon packaging program scheduler/daemon", "only commands parse flags"},
	{"charm.land github.com/charmbracelet", "cli cmd/dewar cmd/dewar-local local/console", "only interactive output needs it"},
	{"github.com/shirou/gopsutil", "cli cmd/dewar cmd/dewar-observer cmd/dewar-scheduler host observer scheduler/daemon scheduler/web taskdir/usage view/doctor view/why", "the supervisor and the shim run once per task and must stay small"},
	{"github.com/opencontainers/runc", "cmd/dewar-container sandbox/container/runtime", "it is large and requires cgo"},
	{"github.com/google/go-containerregistry", "cmd/dewar-image sandbox/image/pull", "it is large and needed only during a pull"},
	{"github.com/klauspost/compress/zstd github.com/mikelolasagasti/xz", "cmd/dewar-image sandbox/image/pull sandbox/unpack", "they are needed only to unpack downloads"},
	{"github.com/containerd/cgroups/v3/cgroup1 github.com/containerd/cgroups/v3/cgroup2", "cmd/dewar-local local", "the simulated Mesos must not share its cgroup code with the supervisor"},
	{"github.com/prometheus", "cmd/dewar-local cmd/dewar-observer cmd/dewar-scheduler local/console observer scheduler", "supervisors write their metrics without a library"},
	{"github.com/go-zookeeper/zk", "cli cmd executor local mesos/serverset mesos/zk scheduler", "only service discovery and leader detection use ZooKeeper"},
	{"github.com/compose-spec/compose-go", "cli cmd/dewar cmd/dewar-local cmd/dewar-scheduler host local scheduler task/file", "only programs that read task files need it"},
	{"github.com/miekg/dns", "cmd/dewar-local cmd/dewar-scheduler local/console scheduler", "only the scheduler serves DNS"},
	{"github.com/hashicorp go.etcd.io/bbolt", "cmd/dewar-local cmd/dewar-scheduler local/console scheduler", "only the scheduler has a replicated log"},
	{"testing", "cmd/dewar-local cmd/dewar-scheduler local/console scheduler", "programs must not link it, but hashicorp/raft does"},
	{module + "internal/logging", "cmd/dewar-local cmd/dewar-observer cmd/dewar-scheduler local/console observer/daemon scheduler", "only the daemons log through log/slog"},
	{module + "local", "cmd/dewar-local local", "the daemons must not link the simulated Mesos"},
	{module + "cli/taskfile/aurorafile", "cli cmd/dewar", "it executes the file, which only a user's own command may do"},
}

// pure lists the packages that perform no I/O: time and randomness are arguments, and effects
// are return values.
const pure = "task healthcheck/judge supervisor/machine executor/session scheduler/fsm scheduler/leader scheduler/query scheduler/timing scheduler/place scheduler/wording internal/cron task/health task/logscan local/minimesos/master/machine"

// impure lists what a pure package must not import directly. Indirectly, fmt imports os.
const impure = "os os/exec os/user net net/http syscall golang.org/x/sys/unix log log/slog math/rand math/rand/v2 crypto/rand context sync"

// flagless lists the packages below cli that contain no commands. They must not import the flag libraries
// directly. Indirectly, cli/cmdutil does.
const flagless = "cli/clusterdeploy"

// forbidden lists exact packages that one of ours must not depend on, directly or indirectly.
var forbidden = []struct{ pkg, deps, reason string }{
	{"cmd/dewar-shim", "net encoding/json os/exec os/user regexp log flag text/template " + module + "internal/text", "a shim stays resident for each task"},
	{"cmd/dewar-executor", "github.com/spf13/cobra " + module + "taskdir " + module + "task/file", "an executor stays resident for each task"},
	{"cmd/dewar", module + "supervisor", "the CLI starts supervisors and never is one"},
	{"cmd/dewar-observer", module + "supervisor " + module + "host/launch " + module + "task/file", "the observer only reads tasks"},
	{"supervisor/journal", "encoding/json net os/exec", "it stores records and does not interpret them"},
	{"supervisor/control", module + "supervisor", "the CLI links this client"},
	{"scheduler/service", module + "view/web " + module + "mesos/mesosapi", "the service layer is independent of its transports and of Mesos"},
	{"scheduler/fsm", module + "scheduler/leader " + module + "scheduler/query " + module + "scheduler/place", "their rules can change in any release, and must not affect the replay of a log"},
	{"scheduler/leader", module + "scheduler/store " + module + "mesos/mesosapi", "the state and the decisions are independent of the log and of Mesos"},
	{"scheduler/store", module + "mesos/mesosapi " + module + "scheduler/leader", "the log is independent of Mesos and of the leader's decisions"},
	{"local/minimesos/agent", module + "local/minimesos/master", "agents reach the master only through messages"},
	{"local/minimesos/master", module + "local/minimesos/agent", "the master reaches agents only through messages"},
}

// confined lists packages that may depend only on the given ones of ours, although their layer allows more.
var confined = []struct{ pkgs, deps, reason string }{
	{"scheduler/client", "internal task mesos/localctl scheduler/admintoken scheduler/api/v1 scheduler/roletoken", "users' programs link it"},
	{"scheduler/place scheduler/wording", "internal task scheduler/api/v1", "the state and the leader build on it"},
	{
		"scheduler/fsm scheduler/leader scheduler/query scheduler/timing",
		"internal task scheduler/api/v1 scheduler/fsm scheduler/place scheduler/timing scheduler/wording",
		"the rules are independent of the rest of a node",
	},
}

// listed is the output of "go list" for a package.
type listed struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

func TestImports(t *testing.T) {
	all := list(t)
	t.Run("layers", func(t *testing.T) { checkLayers(t, all) })
	t.Run("restricted", func(t *testing.T) { checkRestricted(t, all) })
	t.Run("confined", func(t *testing.T) { checkConfined(t, all) })
	t.Run("pure", func(t *testing.T) {
		for name := range strings.FieldsSeq(pure) {
			reject(t, name, lookup(t, all, name).Imports, impure, "it must perform no I/O")
		}
	})
	t.Run("flagless", func(t *testing.T) {
		for name := range strings.FieldsSeq(flagless) {
			reject(t, name, lookup(t, all, name).Imports, "github.com/spf13/cobra github.com/spf13/pflag flag", "its command parses the flags")
		}
	})
	t.Run("forbidden", func(t *testing.T) {
		for _, rule := range forbidden {
			reject(t, rule.pkg, lookup(t, all, rule.pkg).Deps, rule.deps, rule.reason)
		}
	})
	t.Run("shim", func(t *testing.T) { checkShim(t, all) })
	t.Run("slog", func(t *testing.T) { checkSlog(t, all) })
}

// checkLayers checks that a package imports only from its own directory and from those of lower layers.
func checkLayers(t *testing.T, all map[string]listed) {
	layers := readLayers(t)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		dir := layers.dirOf(name)
		if dir == "" {
			t.Errorf("%s is in no layer of %s", name, architecturePage)
			continue
		}
		for _, path := range all[name].Imports {
			dep, ok := strings.CutPrefix(path, module)
			if !ok {
				continue
			}
			if depDir := layers.dirOf(dep); depDir != dir && layers[depDir] >= layers[dir] {
				t.Errorf("%s imports %s, but %s is not below %s", name, dep, depDir, dir)
			}
		}
	}
}

// layers maps each directory to its row in the table of architecturePage. The lowest layer is first.
type layers map[string]int

func readLayers(t *testing.T) layers {
	_, table, _ := strings.Cut(text(t, architecturePage), "\n## Layers\n")
	rows := layers{}
	for i, row := range regexp.MustCompile("(?m)^\\| `(.+?)` \\|").FindAllStringSubmatch(table, -1) {
		for dir := range strings.SplitSeq(row[1], "`, `") {
			rows[dir] = i
		}
	}
	return rows
}

// dirOf returns the longest directory that contains a package, or "".
func (l layers) dirOf(name string) (longest string) {
	for dir := range l {
		if below(name, dir) && len(dir) > len(longest) {
			longest = dir
		}
	}
	return longest
}

func checkConfined(t *testing.T, all map[string]listed) {
	for _, rule := range confined {
		for name := range strings.FieldsSeq(rule.pkgs) {
			for _, path := range lookup(t, all, name).Deps {
				if dep, ok := strings.CutPrefix(path, module); ok && !below(dep, rule.deps) {
					t.Errorf("%s must not depend on %s: %s", name, dep, rule.reason)
				}
			}
		}
	}
}

func checkRestricted(t *testing.T, all map[string]listed) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, rule := range restricted {
			if below(name, rule.users+" test") {
				continue
			}
			i := slices.IndexFunc(all[name].Deps, func(dep string) bool { return below(dep, rule.pkgs) })
			if i >= 0 {
				t.Errorf("%s must not depend on %s: %s", name, all[name].Deps[i], rule.reason)
			}
		}
	}
}

// checkShim checks that only its program imports the resident shim, and that none of the
// shim's packages imports fmt or reflect, which would add 0.2 MB. The linker drops the copies
// that x/sys/unix and runtime/debug depend on.
func checkShim(t *testing.T, all map[string]listed) {
	for name, p := range all {
		if !below(name, "cmd/dewar-shim test") {
			reject(t, name, p.Imports, module+"shim", "use shim/protocol, shim/client or shim/spawn")
		}
	}
	for _, path := range lookup(t, all, "cmd/dewar-shim").Deps {
		if name, ok := strings.CutPrefix(path, module); ok {
			reject(t, name, all[name].Imports, "fmt reflect", "the shim links it")
		}
	}
}

// checkSlog checks that none of our packages in the programs that run once per task imports
// log/slog. It cannot be listed in forbidden, because the executor's Thrift library imports it.
func checkSlog(t *testing.T, all map[string]listed) {
	for _, program := range []string{"cmd/dewar-shim", "cmd/dewar-executor", "cmd/dewar-container"} {
		for _, path := range append(lookup(t, all, program).Deps, module+program) {
			if name, ok := strings.CutPrefix(path, module); ok {
				reject(t, name, all[name].Imports, "log/slog", program+" links it, and runs for each task")
			}
		}
	}
}

func lookup(t *testing.T, all map[string]listed, name string) listed {
	t.Helper()
	p, ok := all[name]
	if !ok {
		t.Fatalf("a rule names %s, which does not exist", name)
	}
	return p
}

// reject reports each of deps that is in the space-separated list banned.
func reject(t *testing.T, name string, deps []string, banned, reason string) {
	t.Helper()
	for _, dep := range deps {
		if slices.Contains(strings.Fields(banned), dep) {
			t.Errorf("%s must not depend on %s: %s", name, dep, reason)
		}
	}
}

// below reports whether name is one of tops or in a directory below one.
func below(name, tops string) bool {
	return slices.ContainsFunc(strings.Fields(tops), func(top string) bool {
		return name == top || strings.HasPrefix(name, top+"/")
	})
}

// list returns the module's packages without their tests, by their path in the module.
func list(t *testing.T) map[string]listed {
	t.Helper()
	cmd := exec.Command(needs.Go(t), "list", "-deps", "-json=ImportPath,Imports,Deps", module+"...")
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1") // or a host without a C compiler would omit dewar-container
	out, err := cmd.Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Logf("%s", exit.Stderr)
		}
		t.Fatalf("go list: %v", err)
	}
	all := map[string]listed{}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := d.Decode(&p); err == io.EOF {
			return all
		} else if err != nil {
			t.Fatalf("read the output of go list: %v", err)
		}
		if name, ok := strings.CutPrefix(p.ImportPath, module); ok {
			all[name] = p
		}
	}
}
