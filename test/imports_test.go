package test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/needs"
)

const module = "github.com/dewarhq/dewar/"

// ours are the packages of this module and what of this module each may lead
// to, directly or not. A new package needs a line here and one in the tables of
// docs/internals.md.
var ours = []struct {
	pkg string
	may string // separated by spaces
	why string
}{
	{pkg: "task", why: "the shared types; every package may use them"},
	{pkg: "task/file", may: "scheduler/cron task", why: "it reads task files; the supervisor must not link a YAML library"},
	{pkg: "internal/config", may: "internal/safefile task", why: "it reads settings for every program; the supervisor links it, so no YAML library"},
	{pkg: "internal/config/flags", may: "internal/config internal/safefile task", why: "it is for programs with pflag, which the supervisor does not link"},
	{pkg: "internal/config/manual", why: "it contains only types"},
	{pkg: "healthcheck/judge", may: "task", why: "it computes a verdict from answers, without I/O"},
	{pkg: "internal/safefile", why: "it opens and replaces files, and knows none of them"},
	{pkg: "internal/inotify", why: "the kernel's events of files: it knows none of them"},
	{pkg: "internal/untar", why: "it unpacks tars, and knows neither tasks nor images"},
	{pkg: "supervisor/journal", may: "internal/safefile", why: "it stores bytes and does not interpret them"},
	{pkg: "supervisor/machine", may: "healthcheck/judge task", why: "it decides without I/O; others write the journal and start processes"},
	{pkg: "supervisor/shim", why: "a shim runs for each task, so it has to be small"},
	{pkg: "supervisor/shim/client", may: "internal/safefile supervisor/shim task", why: "the supervisor's side of the shim's protocol"},
	{pkg: "supervisor/metrics", may: "healthcheck/judge internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/machine task", why: "it defines the metrics; its callers supply the values"},
	{pkg: "supervisor/network", may: "internal/safefile sandbox/container sandbox/userns supervisor/shim supervisor/shim/client task", why: "it keeps pasta running, and is independent of the journal"},
	{pkg: "supervisor/evidence", may: "internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/shim task", why: "it collects data about processes and logs, and decides nothing"},
	{pkg: "internal/taskdir", may: "internal/safefile supervisor/shim task", why: "it reads small files and locks of a task, and knows no journal"},
	{pkg: "supervisor/control", may: "healthcheck/judge supervisor/machine task", why: "the client of the control socket; the CLI must not link the supervisor with it"},
	{pkg: "sandbox", may: "internal/safefile sandbox/cgroup sandbox/disk task", why: "it prepares directories, users and environments, and starts no process"},
	{pkg: "sandbox/cgroup", why: "the kernel's files: it stores bytes and does not interpret them"},
	{pkg: "sandbox/cgroup/scope", why: "it needs D-Bus, which only programs that start tasks should link"},
	{pkg: "sandbox/container", may: "internal/safefile sandbox/userns task", why: "it describes the isolation; the supervisor must not link the library that sets it up"},
	{pkg: "sandbox/disk", why: "bytes and quotas of a directory: it stores bytes and does not interpret them"},
	{pkg: "sandbox/userns", may: "internal/safefile", why: "ids and their namespaces: it is independent of tasks and images"},
	{pkg: "sandbox/image", may: "internal/safefile internal/untar sandbox/userns task", why: "it keeps and joins layers, and is independent of registries"},
	{pkg: "healthcheck", may: "healthcheck/judge task", why: "it defines questions and answers, and is independent of runs and journals"},
	{pkg: "healthcheck/watch", may: "healthcheck healthcheck/judge task", why: "it schedules checks, and does not make them"},
	{pkg: "healthcheck/command", may: "healthcheck healthcheck/judge internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/shim supervisor/shim/client task", why: "it starts commands in the way of the shim, and is independent of the journal"},
	{pkg: "healthcheck/notify", may: "healthcheck healthcheck/judge supervisor/shim task", why: "it reads the notifications that the shim has stored"},
	{pkg: "healthcheck/socket", may: "healthcheck healthcheck/judge task", why: "it makes requests and looks at files, and is independent of runs"},
	{pkg: "supervisor", may: "healthcheck healthcheck/command healthcheck/judge healthcheck/notify healthcheck/socket healthcheck/watch internal/safefile sandbox sandbox/cgroup sandbox/container sandbox/userns sandbox/disk supervisor/control supervisor/evidence supervisor/metrics supervisor/network supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it runs one task, and is independent of the CLI, of Mesos and of task files"},
	{pkg: "executor/session", may: "healthcheck/judge supervisor/machine task", why: "it decides what is sent to the agent and when, without I/O"},
	{pkg: "executor", may: "internal/aurora/codec internal/aurora/wire executor/agent executor/announce executor/taskinfo executor/status executor/session healthcheck healthcheck/command healthcheck/judge healthcheck/notify healthcheck/socket healthcheck/watch internal/mesosapi internal/safefile sandbox sandbox/cgroup sandbox/cgroup/scope sandbox/container sandbox/userns sandbox/disk supervisor supervisor/control supervisor/evidence supervisor/metrics supervisor/network supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it connects the session with the Mesos agent to the supervisor"},
	{pkg: "executor/taskinfo", may: "internal/aurora/codec internal/aurora/wire task", why: "it translates a TaskInfo, and runs nothing"},
	{pkg: "executor/status", may: "internal/aurora/codec internal/aurora/wire executor/taskinfo healthcheck/judge supervisor/machine task", why: "it translates a task's state for Mesos, and sends nothing"},
	{pkg: "observer", may: "healthcheck/judge internal/inotify internal/safefile internal/taskdir sandbox sandbox/cgroup sandbox/disk supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it reads tasks from their files, without the supervisor"},
	{pkg: "observer/usage", may: "healthcheck/judge internal/inotify internal/taskdir observer internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it reads a task's usage; only programs that need it link gopsutil"},
	{pkg: "observer/metrics", may: "healthcheck/judge internal/inotify internal/taskdir observer internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it exports metrics; only programs that need it link Prometheus' library"},
	{pkg: "internal/mesosapi", why: "the HTTP client for Mesos, shared by executor and scheduler"},
	{pkg: "executor/agent", may: "internal/mesosapi", why: "it sends calls and receives events, and does not interpret tasks"},
	{pkg: "scheduler/master", may: "internal/mesosapi scheduler/core scheduler/cron scheduler/place task", why: "the session with the Mesos master; the rest of the scheduler is independent of Mesos' API"},
	{pkg: "scheduler", may: "scheduler/coordinator internal/mtls internal/mesosapi internal/safefile scheduler/core scheduler/cron scheduler/master scheduler/place scheduler/store task", why: "the loop of one node: it records and sends what scheduler/core decides"},
	{pkg: "internal/minimesos/faults", why: "it chooses faults, and is independent of the messages"},
	{pkg: "internal/minimesos/link", may: "internal/minimesos/faults", why: "it defines the messages between master and agent, and sends none"},
	{pkg: "internal/minimesos/wire", may: "internal/minimesos/faults", why: "the server side of Mesos' HTTP, shared by master and agent"},
	{pkg: "internal/minimesos/agent/container", may: "internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/shim task", why: "it starts and ends processes, and is independent of Mesos"},
	{pkg: "internal/minimesos/agent", may: "internal/minimesos/agent/container internal/minimesos/faults internal/minimesos/link internal/minimesos/wire internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/shim task",
		why: "an agent for tests and small clusters; it reaches the master only by messages"},
	{pkg: "internal/minimesos/master/machine", may: "internal/minimesos/faults internal/minimesos/link", why: "it decides without I/O; the time is an argument"},
	{pkg: "internal/minimesos/master", may: "internal/minimesos/faults internal/minimesos/link internal/minimesos/master/machine internal/minimesos/wire internal/safefile", why: "a master reaches agents only by messages"},
	{pkg: "executor/announce", may: "internal/safefile task", why: "it maintains a node in ZooKeeper, and is independent of Mesos and of the task's state"},
	{pkg: "internal/minimesos", may: "internal/minimesos/agent internal/minimesos/agent/container internal/minimesos/faults internal/minimesos/link internal/minimesos/master internal/minimesos/master/machine internal/minimesos/wire internal/safefile sandbox sandbox/cgroup sandbox/disk supervisor/shim task",
		why: "it combines a master, agents and faults into a cluster"},
	{pkg: "scheduler/api/v1", why: "it contains only types"},
	{pkg: "internal/mtls", why: "scheduler and observer share it"},
	{pkg: "observer/remote", may: "internal/web healthcheck/judge internal/inotify internal/mtls internal/safefile internal/taskdir observer sandbox sandbox/cgroup sandbox/disk supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it reads logs for the scheduler, and knows no jobs"},
	{pkg: "scheduler/pages", may: "internal/cli/jobs internal/cli/show internal/web observer/remote scheduler/api scheduler/api/v1 scheduler/core scheduler/cron scheduler/place scheduler/store task/file healthcheck/judge internal/inotify internal/mtls internal/safefile internal/taskdir observer sandbox sandbox/cgroup sandbox/disk supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "it says what dewar job says, and is independent of Mesos"},
	{pkg: "scheduler/api", may: "internal/mtls internal/safefile internal/web scheduler/api/v1 scheduler/core scheduler/cron scheduler/place scheduler/store task task/file", why: "it answers from the store, and is independent of Mesos"},
	{pkg: "scheduler/aurora", may: "internal/aurora/codec internal/aurora/wire internal/mesosapi internal/mtls internal/safefile internal/web scheduler/api scheduler/api/v1 scheduler/core scheduler/cron scheduler/master scheduler/place scheduler/store task task/file", why: "it translates for Aurora's clients; nothing else of the scheduler knows Thrift"},
	{pkg: "scheduler/local/control", why: "its clients must not link a whole cluster"},
	{pkg: "scheduler/client", may: "scheduler/api/v1 scheduler/local/control", why: "dewar links it, so it depends only on the API's types"},
	{pkg: "scheduler/core", may: "scheduler/cron scheduler/place task", why: "it decides without I/O, and is independent of Mesos' API and of the log"},
	{pkg: "scheduler/cron", why: "it computes times without a clock; task files and the scheduler use it"},
	{pkg: "scheduler/store", may: "internal/mtls internal/safefile scheduler/core scheduler/cron scheduler/place task", why: "it replicates events, and leaves their meaning to scheduler/core"},
	{pkg: "scheduler/place", may: "task", why: "it chooses offers for tasks without I/O, and is independent of jobs and Mesos"},
	{pkg: "scheduler/local", may: "internal/minimesos internal/minimesos/agent internal/minimesos/agent/container internal/minimesos/faults internal/minimesos/link internal/minimesos/master internal/minimesos/master/machine internal/minimesos/wire internal/safefile sandbox sandbox/cgroup sandbox/container sandbox/disk sandbox/userns scheduler/api/v1 scheduler/client scheduler/local/control supervisor/shim supervisor/shim/client task",
		why: "it starts a cluster on this machine; the scheduler is a program of its own"},
	{pkg: "internal/web", why: "what pages of different programs share: it knows no tasks"},
	{pkg: "observer/access", may: "internal/safefile task", why: "dewar links it, and has no pages"},
	{pkg: "observer/pages", may: "internal/cli/doctor internal/untar sandbox/image sandbox/userns internal/cli/show internal/cli/why internal/web observer/access healthcheck/judge internal/inotify internal/safefile internal/taskdir observer sandbox sandbox/cgroup sandbox/container sandbox/disk supervisor/network supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client task",
		why: "the pages say what dewar status, why and logs say"},
	{pkg: "scheduler/coordinator", may: "task", why: "the scheduler and dewar ask coordinators"},
	{pkg: "internal/aurora/move", may: "internal/aurora/wire scheduler/api/v1 scheduler/client scheduler/coordinator scheduler/cron scheduler/local/control task task/file", why: "it is a client of two schedulers"},
	{pkg: "internal/aurora", may: "scheduler/cron task task/file", why: "it reads the files of Aurora and Thermos with Python"},
	{pkg: "internal/aurora/codec", why: "it reads and writes any struct with tags"},
	{pkg: "internal/aurora/wire", may: "task", why: "the executor links it, so it reads no task files"},
	{pkg: "internal/launch", may: "internal/config healthcheck/judge internal/inotify internal/taskdir observer internal/safefile sandbox sandbox/cgroup sandbox/cgroup/scope sandbox/container sandbox/userns sandbox/disk supervisor/control supervisor/metrics supervisor/journal supervisor/machine supervisor/shim supervisor/shim/client scheduler/cron task task/file",
		why: "it makes task directories and starts shims"},
}

// outside lists packages of other modules, with the only packages of ours that may
// import them, directly or not.
var outside = []struct {
	pkg  string // including all packages below it
	only string // packages of ours, including all below them
	why  string
}{
	{"github.com/spf13/cobra", "cmd packaging", "only commands have flags"},
	{"github.com/charmbracelet", "internal/cli cmd/dewar cmd/dewar-scheduler", "only interactive output needs it"},
	{"github.com/shirou/gopsutil", "observer/usage internal/cli cmd/dewar test", "a fallback for tasks without control groups; long-running programs must not link it"},
	{"github.com/opencontainers/runc", "cmd/dewar-container", "it is large and needs cgo; only setting up isolation needs it"},
	{"github.com/google/go-containerregistry", "cmd/dewar-image test", "it is large and runs only while an image is pulled"},
	{"github.com/prometheus", "observer/metrics cmd/dewar-observer scheduler/api scheduler/aurora scheduler/pages cmd/dewar-scheduler test/sim", "supervisors write their metrics without a library, because there is one for each task"},
	{"github.com/go-zookeeper/zk", "internal/cli/aurora cmd/dewar executor/announce executor cmd/dewar-executor scheduler/master scheduler cmd/dewar-scheduler test", "only aurora, which finds the scheduler, executors, which announce tasks, and the scheduler, which finds the master, need it"},
	{"github.com/goccy/go-yaml", "task/file internal/aurora internal/launch cmd/dewar scheduler/api scheduler/aurora scheduler/pages cmd/dewar-scheduler test/sim", "only programs that read task files need it"},
	{"github.com/robfig/cron", "scheduler task/file internal/aurora internal/launch cmd/dewar cmd/dewar-scheduler test", "it reads schedules, for which supervisors have no use"},
	{"github.com/hashicorp", "scheduler cmd/dewar-scheduler test", "only the scheduler has a replicated log"},
	{"go.etcd.io/bbolt", "scheduler cmd/dewar-scheduler test", "likewise"},
	{"testing", "scheduler cmd/dewar-scheduler test", "programs must not link the test library; hashicorp/raft imports it itself"},
}

// direct lists packages that one of ours must not import directly. (Indirectly every
// package imports os, through fmt.)
var direct = []struct {
	pkg string
	not string
	why string
}{
	{"task", impure, "it has no I/O"},
	{"healthcheck/judge", impure, "it has no I/O: the time is an argument"},
	{"supervisor/machine", impure, "it has no I/O: time and randomness are arguments, actions are return values"},
	{"executor/session", impure, "likewise"},
	{"scheduler/core", impure, "likewise; every replica has to compute the same state"},
	{"scheduler/cron", impure, "it has no I/O but for reading time zones, which time does"},
	{"scheduler/place", impure, "it has no I/O: time and randomness are arguments"},
	{"internal/minimesos/master/machine", impure, "it has no I/O: the time is an argument, actions are return values"},
	{"supervisor/shim", "fmt reflect", "printing with them would make the program 0.2 MB larger; x/sys/unix and runtime/debug depend on them, but the linker leaves them out (TestSize)"},
}

const impure = "os os/exec os/user net net/http syscall golang.org/x/sys/unix log log/slog math/rand math/rand/v2 crypto/rand context sync"

// never lists packages that one of ours, and its programs, must not import, directly
// or not.
var never = []struct {
	pkg string
	not string
	why string
}{
	{"supervisor/shim", "net encoding/json os/exec os/user regexp log flag text/template", "a shim runs for each task until its end, so it has to be small"},
	{"cmd/dewar-shim", "net encoding/json os/exec os/user regexp log flag text/template", "likewise"},
	{"supervisor/journal", "encoding/json net os/exec", "it stores records and does not interpret them"},
	{"cmd/dewar", module + "supervisor", "it is never itself a brain"},
	{"cmd/dewar-scheduler", module + "internal/aurora", "only dewar, which a person starts, runs what is in a file"},
	{"cmd/dewar-observer", module + "supervisor " + module + "internal/launch " + module + "task/file", "it only reads tasks"},
	{"cmd/dewar-executor", module + "observer " + module + "internal/launch " + module + "task/file github.com/spf13/cobra", "one runs for each task, so it has to be small"},
}

// listed is the output of `go list` for a package.
type listed struct {
	ImportPath string
	Imports    []string
	Deps       []string
}

func TestImports(t *testing.T) {
	all := list(t)
	t.Run("ours", func(t *testing.T) { checkOurs(t, all) })
	t.Run("outside", func(t *testing.T) { checkOutside(t, all) })
	for _, rule := range direct {
		reject(t, rule.pkg, rule.not, rule.why, all[rule.pkg].Imports)
	}
	for _, rule := range never {
		if _, ok := all[rule.pkg]; !ok {
			t.Errorf("the table of this test has %s, which does not exist", rule.pkg)
		}
		reject(t, rule.pkg, rule.not, rule.why, all[rule.pkg].Deps)
	}
}

func checkOurs(t *testing.T, all map[string]listed) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if below(name, "cmd internal/cli test packaging") { // they may lead to anything of ours; see outside and never
			continue
		}
		at := slices.IndexFunc(ours, func(rule struct{ pkg, may, why string }) bool { return rule.pkg == name })
		if at < 0 {
			t.Errorf("%s is not in the table of this test: say what it may import, and why", name)
			continue
		}
		for _, dep := range all[name].Deps {
			if dep, ok := strings.CutPrefix(dep, module); ok && !slices.Contains(strings.Fields(ours[at].may), dep) {
				t.Errorf("%s depends on %s, which is not allowed: %s", name, dep, ours[at].why)
			}
		}
	}
	for _, rule := range ours {
		if _, ok := all[rule.pkg]; !ok {
			t.Errorf("the table of this test has %s, which does not exist", rule.pkg)
		}
	}
}

func checkOutside(t *testing.T, all map[string]listed) {
	for name, p := range all {
		for _, rule := range outside {
			for _, dep := range p.Deps {
				if below(dep, rule.pkg) && !below(name, rule.only) {
					t.Errorf("%s depends on %s, and only %s may: %s", name, dep, rule.only, rule.why)
				}
			}
		}
	}
}

func reject(t *testing.T, pkg, not, why string, has []string) {
	for _, dep := range has {
		if slices.Contains(strings.Fields(not), dep) {
			t.Errorf("%s depends on %s: %s", pkg, dep, why)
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
	out, err := exec.Command(needs.Go(t), "list", "-deps", "-json=ImportPath,Imports,Deps", module+"...").Output()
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
