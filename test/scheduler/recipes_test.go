package scheduler

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recipe describes how a recipe of docs/guides/services.md runs as a service, and which of its processes breaks.
type recipe struct {
	name   string
	title  string   // the heading of its section
	edits  []string // pairs of old and new text; $DIR and $USER are expanded
	victim string
	faults []fault // nil means allFaults

	check     string // the kind of the victim's check, if it has one
	sidecar   bool   // the victim has neither a check nor a named port
	failsTask bool   // the victim's failure ends the task, and the scheduler replaces it
}

const (
	serviceRecipe  = "Run a service"
	databaseRecipe = "Dependencies"
	httpPort       = "{{ports.http}}"
	sampleFiles    = "files: [{path: server.py, source: server.py}]"
	sampleServer   = "python3 server.py"
	smallResources = "resources: {cpu: 0.05, ram: 128MB, disk: 16MB}"
)

// A job needs resources, and the stand-ins replace the sample server.
var (
	serviceEdits  = []string{sampleFiles, "cwd: $DIR\n" + smallResources, sampleServer, "./serve"}
	databaseEdits = slices.Concat(serviceEdits, []string{sampleServer, "./serve", "curl -fsS localhost:{{ports.db}}", "./migrate"})
)

var recipes = []recipe{
	{name: "service", title: serviceRecipe, edits: serviceEdits, victim: "web", check: "tcp"},
	{name: "database", title: databaseRecipe, edits: databaseEdits, victim: "web"},
	// The stand-in of fetch never exits. With max_runtime it would be a step, and its service never ready.
	{name: "batch", title: "Run a batch job", victim: "fetch", failsTask: true,
		edits: []string{"name: report", "name: report\n" + smallResources, "8080", httpPort, "    max_runtime: 10m\n", ""}},
	{name: "settings", title: "Prepare a service for production", victim: "web",
		edits: slices.Concat([]string{"user: www", "user: $USER", "resources: {ram: 1GB, cpu: 2}\n", ""}, serviceEdits)},

	// Variations that reach rules which the recipes alone do not.
	{name: "service with an http check", title: serviceRecipe, victim: "web", check: "http", faults: []fault{hangs},
		edits: slices.Concat(serviceEdits, []string{"tcp:", "timeout: 3s, http:"})},
	{name: "service without restart", title: serviceRecipe, victim: "web", check: "tcp", failsTask: true, faults: []fault{exitsAtOnce},
		edits: slices.Concat(serviceEdits, []string{"    restart: always\n", ""})},
	{name: "service whose log shipper breaks", title: serviceRecipe, victim: "ship", sidecar: true, faults: []fault{exitsAtOnce},
		edits: slices.Concat(serviceEdits, []string{"processes:\n", "processes:\n  - {name: ship, cmdline: exec ./ship, restart: always}\n"})},
	{name: "database whose db breaks", title: databaseRecipe, edits: databaseEdits, victim: "db", check: "tcp", faults: []fault{exitsAtOnce, neverListens}},
}

// readRecipes returns the named task files in docs/guides/services.md, by section heading.
func readRecipes(t *testing.T) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../docs/guides/services.md")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	taskFile := regexp.MustCompile("(?ms)^```yaml\n(?:#[^\n]*\n)?(name: .*?)^```")
	for section := range strings.SplitSeq(string(page), "\n## ") {
		if m := taskFile.FindStringSubmatch(section); m != nil {
			title, _, _ := strings.Cut(section, "\n")
			files[title] = m[1]
		}
	}
	if blocks := strings.Count(string(page), "```yaml\n"); blocks != len(files) {
		t.Fatalf("found %d task files, but only these titles: %q", blocks, slices.Sorted(maps.Keys(files)))
	}
	return files
}

// taskFile returns the recipe's text after its edits.
func (r *recipe) taskFile(t *testing.T, files map[string]string) string {
	t.Helper()
	file := files[r.title]
	for edit := range slices.Chunk(r.edits, 2) {
		if !strings.Contains(file, edit[0]) {
			t.Fatalf("recipe %q no longer contains %q; update its entry in recipes", r.title, edit[0])
		}
		file = strings.Replace(file, edit[0], edit[1], 1)
	}
	return file
}

// outcome is what every consumer must report about an instance.
type outcome struct {
	ready, listed bool
	crashLoop     bool
	failed        bool // the victim has failed, which fails an update
}

// pick returns the word for the state of the instance.
func (o outcome) pick(ready, degraded, down string) string {
	switch {
	case o.ready:
		return ready
	case o.listed:
		return degraded
	}
	return down
}

var (
	working  = outcome{ready: true, listed: true}
	stopping = outcome{}
)

// outcomeOf returns the state that a fault leads to.
func (r *recipe) outcomeOf(f fault) outcome {
	switch {
	case f == exitsAtOnce, f == diesLater, f == oomKilled:
		return outcome{listed: r.sidecar, crashLoop: true, failed: true}
	case f == beingStopped:
		return stopping
	case f == hangs && r.check == "http", f == neverListens && r.check != "":
		return outcome{failed: true}
	}
	// Nothing can detect this fault: there is no check, or the kernel accepts the connections of a tcp check.
	return working
}

// A new recipe needs an entry that is broken in every way.
func TestEveryRecipeIsCovered(t *testing.T) {
	files := readRecipes(t)
	for title := range files {
		if !slices.ContainsFunc(recipes, func(r recipe) bool { return r.title == title && r.faults == nil }) {
			t.Errorf("recipe %q of docs/guides/services.md has no entry in recipes", title)
		}
	}
	for _, r := range recipes {
		r.taskFile(t, files)
	}
}
