package file

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	safetext "github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// taskGen generates valid tasks.
func taskGen() *rapid.Generator[task.Task] {
	return rapid.Custom(func(t *rapid.T) task.Task {
		tk := task.DefaultTask()
		tk.Name = nameGen().Draw(t, "task name")
		tk.MaxFailures = rapid.IntRange(0, 9).Draw(t, "max failures")
		tk.MaxConcurrency = rapid.IntRange(0, 9).Draw(t, "max concurrency")
		tk.FinalizationWait = durationGen(0).Draw(t, "wait")
		tk.NoNewPrivs = rapid.Bool().Draw(t, "no new privs")
		tk.User = rapid.SampledFrom([]string{"", "nobody", "{{x}}"}).Draw(t, "user")
		tk.Resources = taskResourcesGen().Draw(t, "resources")
		tk.OOM = rapid.SampledFrom(task.OOMs).Draw(t, "oom")
		tk.DiskAction = rapid.SampledFrom(task.DiskActions).Draw(t, "disk action")
		tk.Attributes = attributesGen().Draw(t, "attributes")
		tk.Isolation = isolationGen().Draw(t, "isolation")
		for _, name := range rapid.SliceOfNDistinct(nameGen(), 1, 6, rapid.ID).Draw(t, "names") {
			p := drawProcess(t, name)
			p.Resources = processResourcesGen(tk.Limits()).Draw(t, "resources")
			tk.Processes = append(tk.Processes, p)
		}
		addRandomHealth(t, &tk)
		for range rapid.IntRange(0, 5).Draw(t, "edges") {
			if addRandomEdge(t, &tk); len(tk.Validate()) > 0 {
				t.Fatalf("the generated task is invalid: %v", tk.Validate())
			}
		}
		return tk
	})
}

func nameGen() *rapid.Generator[string] {
	return rapid.StringMatching(`[a-zA-Z0-9_ é漢&{}"'\\:#-][a-zA-Z0-9_. é漢&{}"'\\:#-]{0,12}`)
}

func durationGen(minDuration int64) *rapid.Generator[task.Duration] {
	return rapid.Map(rapid.Int64Range(minDuration, 1<<50), func(n int64) task.Duration { return task.Duration(n) })
}

func textGen() *rapid.Generator[string] {
	return rapid.StringOf(rapid.SampledFrom([]rune("ab{{}}&.[]:#-'\"\\ \t\n\r\u0085\u2028é漢😀|>*!%@`,?~<=\x01\x7f")))
}

func drawProcess(t *rapid.T, name string) task.Process {
	p := task.DefaultProcess()
	p.Name = name
	if rapid.Bool().Draw(t, "shell") {
		p.Cmdline = "x" + textGen().Draw(t, "cmdline")
	} else {
		p.Argv = append([]string{"x"}, rapid.SliceOfN(textGen(), 0, 3).Draw(t, "argv")...)
	}
	p.MaxFailures = rapid.IntRange(0, 9).Draw(t, "max failures")
	p.Daemon, p.Leave = rapid.Bool().Draw(t, "daemon"), rapid.Bool().Draw(t, "leave")
	p.Ephemeral, p.Final = rapid.Bool().Draw(t, "ephemeral"), rapid.Bool().Draw(t, "final")
	p.MinDuration, p.ReadyTimeout = durationGen(1).Draw(t, "min duration"), durationGen(1).Draw(t, "ready timeout")
	p.StopTimeout = durationGen(0).Draw(t, "stop timeout")
	if rapid.Bool().Draw(t, "backoff") {
		p.Backoff = &task.Backoff{Max: p.MinDuration + durationGen(0).Draw(t, "max"), Reset: durationGen(1).Draw(t, "reset")}
	}
	p.MaxRuntime = durationGen(0).Draw(t, "max runtime")
	p.Stderr = rapid.SampledFrom(task.Stderrs).Draw(t, "stderr")
	p.Logger.Destination = rapid.SampledFrom(task.Destinations).Draw(t, "destination")
	p.Logger.Mode = rapid.SampledFrom(task.LogModes).Draw(t, "mode")
	p.Logger.Rotate = task.Rotate{LogSize: task.Size(rapid.Int64Range(1, 1<<60).Draw(t, "log size")), Backups: rapid.IntRange(1, 9).Draw(t, "backups")}
	if env := rapid.MapOfN(rapid.StringMatching(`[A-Za-z_. é]{1,6}`), textGen(), 0, 3).Draw(t, "env"); len(env) > 0 {
		p.Env = env
	}
	p.Attributes = attributesGen().Draw(t, "attributes")
	p.StopSignal = rapid.SampledFrom([]task.Signal{"TERM", "INT", "RTMIN", "RTMIN+3"}).Draw(t, "signal")
	p.StopTo = rapid.SampledFrom(task.StopTos).Draw(t, "stop to")
	return p
}

// addRandomEdge adds an edge from an earlier process to a later one, if that is
// allowed.
func addRandomEdge(t *rapid.T, tk *task.Task) {
	to := rapid.IntRange(0, len(tk.Processes)-1).Draw(t, "to")
	from := rapid.IntRange(0, to).Draw(t, "from")
	before, after := &tk.Processes[from], &tk.Processes[to]
	edge := task.Edge{Process: before.Name, When: rapid.SampledFrom(task.Whens).Draw(t, "when")}
	if edge.CanBeLost() {
		edge.OnLost = rapid.SampledFrom(task.OnLosts).Draw(t, "on lost")
	}
	if edge.When == task.WhenHealthy && (len(before.Checks) == 0 || slices.ContainsFunc(before.Checks, func(c task.Check) bool { return c.MinConsecutiveSuccesses > 1 })) {
		return
	}
	if from == to || before.Final != after.Final || before.Ephemeral && !after.Ephemeral || before.Daemon && (edge.When == task.WhenSuccess || edge.When == task.WhenExit) {
		return
	}
	if edge.When == task.WhenSuccess && rapid.Bool().Draw(t, "as an order") {
		tk.Constraints = append(tk.Constraints, task.Constraint{Order: []string{before.Name, after.Name}})
		return
	}
	if slices.ContainsFunc(after.After, func(e task.Edge) bool { return e.Process == edge.Process && e.When == edge.When }) {
		return // two equal edges could have different on_lost
	}
	after.After = append(after.After, edge)
}

// marshalEscaped writes a task as a file and escapes everything that looks like a template.
func marshalEscaped(t task.Task) string {
	data, err := json.Marshal(t)
	if err != nil {
		panic(err)
	}
	var value any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		panic(err)
	}
	var walk func(any) any
	walk = func(v any) any {
		switch v := v.(type) {
		case string:
			return task.Escape(v)
		case []any:
			for i := range v {
				v[i] = walk(v[i])
			}
		case map[string]any:
			for key := range v {
				v[key] = walk(v[key])
			}
		}
		return v
	}
	if data, err = json.MarshalIndent(walk(value), "", "  "); err != nil {
		panic(err)
	}
	return string(data)
}

// A task that is written and read again is unchanged, in every format.
func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := taskGen().Draw(t, "task")
		data, err := task.Launch{ID: "x", Task: want}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		launch, err := task.ReadLaunch(data)
		if diff := cmp.Diff(want, launch.Task); err != nil || diff != "" {
			t.Errorf("task.json: %v\n%s", err, diff)
		}
		if lines := task.Diff(want, launch.Task); lines != nil {
			t.Errorf("task.Diff of equal tasks = %q", lines)
		}
		f, err := Parse("x.json", []byte(marshalEscaped(want)))
		if err != nil {
			t.Fatal(err)
		}
		c, err := f.Bind(nil)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, c.Entries[0].Task); diff != "" {
			t.Errorf("the file: %s", diff)
		}
	})
}

// JSON is YAML, so our reader and the library must return the same tree. The test escapes
// control characters, because the library takes U+0085 for a line break, as YAML 1.1 does.
func TestJSONIsYAML(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := safetext.EscapeJSON(marshalEscaped(taskGen().Draw(t, "task")))
		fromJSON, errs, ok := fromJSON(text, fileLimits)
		if !ok || len(errs) > 0 {
			t.Fatalf("not JSON: %v", errs)
		}
		fromYAML, errs := fromYAML(text, fileLimits)
		if len(errs) > 0 {
			t.Fatalf("not YAML: %v", errs)
		}
		if err := diffTrees(fromJSON, fromYAML); err != "" {
			t.Errorf("%s in\n%s", err, text)
		}
	})
}

func diffTrees(a, b *node) string {
	if a.kind != b.kind || a.text != b.text || len(a.items) != len(b.items) || len(a.fields) != len(b.fields) {
		return "a tree differs: " + task.Quote(a.text) + " and " + task.Quote(b.text)
	}
	if a.pos != b.pos {
		return fmt.Sprintf("a place differs at %q: %v and %v", a.text, a.pos, b.pos)
	}
	for i := range a.items {
		if err := diffTrees(a.items[i], b.items[i]); err != "" {
			return err
		}
	}
	for i, f := range a.fields {
		if f.key != b.fields[i].key || f.pos.line != b.fields[i].pos.line {
			return "a field differs: " + f.key + " and " + b.fields[i].key
		}
		if err := diffTrees(f.value, b.fields[i].value); err != "" {
			return err
		}
	}
	return ""
}

// alternativeFields are fields of the file that are converted to other fields of the types:
// Aurora's names, and a single check instead of a list.
var alternativeFields = map[string][]string{
	"task":           {"health_check_config", "env", "env_file"},
	"http-check":     {"path"},
	"call":           {"path"},
	"process":        {"check", "restart", "env_file"},
	"job":            {"health_check_config", "lifecycle", "announce", "production", "container"},
	"http-lifecycle": {"graceful_shutdown_wait_secs", "shutdown_wait_secs"},
}

// The table has exactly the fields of the types.
func TestFieldTablesMatchTypes(t *testing.T) {
	for title, typ := range map[string]reflect.Type{
		"task": reflect.TypeFor[task.Task](), "process": reflect.TypeFor[task.Process](), "job": reflect.TypeFor[task.Job](),
		"constraint": reflect.TypeFor[task.Constraint](), "edge": reflect.TypeFor[task.Edge](), "backoff": reflect.TypeFor[task.Backoff](),
		"resources": reflect.TypeFor[task.Resources](), "io": reflect.TypeFor[task.IO](), "limit": reflect.TypeFor[task.Rlimit](),
		"limit-in-bytes": reflect.TypeFor[task.Rlimit](), "isolation": reflect.TypeFor[task.Isolation](), "volume": reflect.TypeFor[task.Volume](),
		"logger": reflect.TypeFor[task.Logger](), "rotation": reflect.TypeFor[task.Rotate](),
		"check": reflect.TypeFor[task.Check](), "http-check": reflect.TypeFor[task.HTTPCheck](), "call": reflect.TypeFor[task.HTTPCheck](),
		"tls": reflect.TypeFor[task.TLS](), "tcp-check": reflect.TypeFor[task.TCPCheck](), "grpc-check": reflect.TypeFor[task.GRPCCheck](),
		"file-check": reflect.TypeFor[task.FileCheck](), "notify-check": reflect.TypeFor[task.NotifyCheck](),
		"lifecycle": reflect.TypeFor[task.Lifecycle](), "http-lifecycle": reflect.TypeFor[task.HTTPLifecycle](), "pre-stop": reflect.TypeFor[task.PreStop](),
		"announcement": reflect.TypeFor[task.Announce](), "notification": reflect.TypeFor[task.Notify](),
	} {
		properties := schemaOf(t)["$defs"].(map[string]any)[title].(map[string]any)["properties"].(map[string]any)
		for _, f := range reflect.VisibleFields(typ) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Anonymous || name == "-" {
				continue
			}
			if properties[name] == nil {
				t.Errorf("%s.%s has no field in the file format", title, name)
			}
			delete(properties, name)
		}
		for _, name := range alternativeFields[title] {
			if properties[name] == nil {
				t.Errorf("%s.%s has no field in the file format", title, name)
			}
			delete(properties, name)
		}
		for name := range properties {
			t.Errorf("file field %s.%s sets no struct field", title, name)
		}
	}
}
