package released

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

var sampleSuite = map[string]string{
	"cli/a_test.go": `package cli
		// The first test.
		func TestPlain(t *testing.T) { check(t, "plain") }
		func TestHelper(t *testing.T) { newFixture().expect() }
		func TestScripts(t *testing.T) { runScripts("testdata/script") }`,
	"cli/b_test.go": `package cli
		const status = 100
		func TestMain(m *testing.M) { setUp() }
		func (f *fixture) ServeHTTP() { respond(503) }
		func (f fixture) expect() { check(f, status) }`,
	"cli/testdata/script/run.txt":  "stdout started",
	"cli/testdata/script/stop.txt": "stdout stopped",
}

// writeSuite writes files, with each old replaced by new in their names and contents.
func writeSuite(t *testing.T, files map[string]string, old, new string) string {
	t.Helper()
	edited := fstest.MapFS{}
	for name, text := range files {
		edited[strings.ReplaceAll(name, old, new)] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(text, old, new))}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, edited); err != nil {
		t.Fatal(err)
	}
	return root
}

func checkDistinct(t *testing.T, release, tree string, want []Test) {
	t.Helper()
	got, err := DistinctTests(release, tree, "cli")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("DistinctTests (-want +got):\n%s", diff)
	}
}

func TestEditedTestsAreDistinct(t *testing.T) {
	all := []Test{{Name: "TestPlain"}, {Name: "TestHelper"}, {Name: "TestScripts"}}
	tests := []struct {
		name, old, new string
		want           []Test
	}{
		{"comment", "The first", "A", nil},
		{"moved code", "a_test.go", "c_test.go", nil},
		{"expectation", `"plain"`, `"other"`, []Test{{Name: "TestPlain"}}},
		{"removed test", "TestPlain", "TestOther", []Test{{Name: "TestPlain"}}},
		{"constant of a method", "100", "1", []Test{{Name: "TestHelper"}}},
		{"method of an interface", "503", "200", []Test{{Name: "TestHelper"}}},
		{"TestMain", "setUp()", "", all},
		{"excluded file", "a_test.go", "a_windows_test.go", all},
		{"script", "stopped", "killed", []Test{{Name: "TestScripts", Subtests: []string{"stop"}}}},
		{"removed script", "run.txt", "run.off", []Test{{Name: "TestScripts", Subtests: []string{"run"}}}},
		{"script runner", "runScripts", "skipScripts", []Test{{Name: "TestScripts"}}},
	}
	release := writeSuite(t, sampleSuite, "", "")
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			checkDistinct(t, release, writeSuite(t, sampleSuite, tt.old, tt.new), tt.want)
		})
	}
}

// Equal code can expect different results if it takes them from a file.
func TestReadersOfFilesAreDistinct(t *testing.T) {
	root := writeSuite(t, map[string]string{
		"cli/a_test.go": `package cli
			func page(name string) string { return read(filepath.Join("..", "docs", name)) }
			func TestPage(t *testing.T) { page("logs.md") }
			func TestGolden(t *testing.T) { read("testdata/status.golden") }
			func TestEmbedded(t *testing.T) { check(t, embedded) }
			func TestEllipsis(t *testing.T) { check(t, "...") }
			func TestScripts(t *testing.T) {}`,
		"cli/b_test.go":                 "package cli\nimport _ \"embed\"\n//go:embed want.txt\nvar embedded string",
		"cli/testdata/script/guide.txt": "documented guides/logs.md",
	}, "", "")
	checkDistinct(t, root, root, []Test{
		{Name: "TestPage"}, {Name: "TestGolden"}, {Name: "TestEmbedded"}, {Name: "TestScripts", Subtests: []string{"guide"}},
	})
}
