package aurorafile

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/test/support/needs"
)

var rewrite = flag.Bool("rewrite", false, "update the golden files testdata/*.want")

// TestFiles compares what each file of testdata defines, in YAML, with its .want file, and
// reads that YAML again.
func TestFiles(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "python3")
	t.Chdir("testdata")
	names, err := filepath.Glob("*.*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, ".want") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			got := describeFile(t, name)
			if *rewrite {
				if err := os.WriteFile(name+".want", []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(name + ".want")
			if err != nil {
				t.Fatalf("%v; run the test with -rewrite and review the result", err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("what is said has changed (-want +got):\n%s", diff)
			}
		})
	}
}

// describeFile returns a file as YAML with its warnings, or its errors.
func describeFile(t *testing.T, name string) string {
	f, err := load(name)
	if err != nil {
		return err.Error() + "\n"
	}
	read, err := f.Validate(nil)
	if err != nil {
		return err.Error() + "\n"
	}
	again, err := file.Parse("again.yaml", []byte(f.YAML()))
	if err != nil {
		t.Fatalf("%v in\n%s", err, f.YAML())
	}
	same, err := again.Validate(nil)
	if err != nil {
		t.Fatalf("%v in\n%s", err, f.YAML())
	}
	// A converted task is no longer Aurora's. A job still is, by its own fields.
	if diff := cmp.Diff(read.Entries, same.Entries, cmpopts.IgnoreFields(file.Entry{}, "Aurora")); diff != "" {
		t.Errorf("the YAML means something else (-file +YAML):\n%s", diff)
	}
	text := f.YAML()
	for _, w := range read.Warnings {
		text += "# " + w.Error() + "\n"
	}
	return text
}

func (p Python) readFile(path string, bindings map[string]string) (*file.File, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return p.Parse(path, source, bindings)
}

// load reads a file in Python, or what Aurora's client has printed.
func load(name string) (*file.File, error) {
	if !strings.HasSuffix(name, ".json") {
		return Python{}.readFile(name, nil)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return file.Parse(name, text)
}

// TestLimits reads files that exceed the limits, and others with errors that only Python
// detects.
func TestLimits(t *testing.T) {
	needs.Program(t, "python3")
	for name, c := range map[string]struct {
		text, want string
		limits     Limits
	}{
		"loop":   {"import time\nwhile time.process_time() < 120: pass", "loop.aurora:2:1: evaluation timed out", Limits{CPUTime: time.Second}},
		"memory": {"x = 'x' * (1 << 40)", "memory.aurora:1:1: evaluation exceeded the memory limit", Limits{}},
		"prints": {"for i in range(100000): print('x' * 1000)", "prints.aurora:1:1: evaluation exceeded the output limit", Limits{}},
		"exit":   {"import sys\nsys.exit(3)", "exit.aurora:2:1: the file called exit with status 3", Limits{}},
		"kill":   {"import os\nos.kill(os.getpid(), 9)", "exited without a result: signal: killed", Limits{}},
		"quit":   {"import os\nos._exit(0)", "exited without a result: exit status 0", Limits{}},
		"bytes":  {"x = 'echo %s' % 'é'.encode('utf-8')", "bytes.aurora:1:1: bytes cannot be used as a string", Limits{}},
		"itself": {"include('itself.aurora')", "itself.aurora:1:1: ", Limits{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), name+".aurora")
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := (Python{Limits: c.limits}).readFile(path, nil); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v, not %s", err, c.want)
			}
		})
	}
}

// What a file prints does not get into the result.
func TestPrint(t *testing.T) {
	needs.Program(t, "python3")
	path := filepath.Join(t.TempDir(), "x.thermos")
	if err := os.WriteFile(path, []byte("print('here')\nexport(SimpleTask('x', 'true'))"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	f, err := Python{Out: &out}.readFile(path, nil)
	if err != nil || out.String() != "here\n" || !strings.Contains(f.YAML(), "name: x") {
		t.Errorf("%v; printed %q", err, out.String())
	}
}

// Command-line bindings behave like those in the file: the innermost binding wins.
func TestBindings(t *testing.T) {
	needs.Program(t, "python3")
	path := filepath.Join(t.TempDir(), "x.thermos")
	const text = `p = Process(name = 'p', cmdline = '{{a}} {{b.c}} {{name}} {{own}} {{sizes[{{stage}}]}}').bind(own = 'near')
export(Task(processes = [p]).bind(a = 1, b = {'c': 2}, sizes = Map(String, Integer)({'test': 3, 'prod': 9})))`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	bindings := map[string]string{"b.c": "x=y", "name": "far", "own": "far", "stage": "prod"}
	f, err := Python{}.readFile(path, bindings)
	if err != nil {
		t.Fatal(err)
	}
	c, err := f.Bind(bindings)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(c.Entries[0].Task.Processes[0].Cmdline, c.Variables); got != "1 x=y p near 9[b.c stage]" {
		t.Error(got)
	}
}

func TestNoPython(t *testing.T) {
	for program, want := range map[string]string{"no-such-python": "no-such-python was not found", "false": "Python 3.8 or newer"} {
		if _, err := (Python{Program: program}).Parse("x.aurora", nil, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Error(err)
		}
	}
}

// TestTemplates runs the tests of the values themselves, which are in Python.
func TestTemplates(t *testing.T) {
	needs.Time(t)
	python := needs.Program(t, "python3")
	tests, err := os.ReadFile("templates_test.py")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(python, "-c", valuesSource+library2Source+schemaSource+string(tests)).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// BenchmarkRead reports what reading a plain file takes beyond the start of Python.
func BenchmarkRead(b *testing.B) {
	var start time.Duration
	for b.Loop() {
		began := time.Now()
		if err := exec.Command("python3", "-c", "").Run(); err != nil {
			b.Fatal(err)
		}
		start += time.Since(began)
		if _, err := (Python{}).readFile("testdata/hello.aurora", nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric((b.Elapsed()-2*start).Seconds()*1000/float64(b.N), "ms-beyond-start")
}

// Python 3.12 has removed imp and readfp, and warns of unknown escapes. Set DEWAR_PYTHON to test
// another version than python3.
func TestIdiomsRemovedFromPython(t *testing.T) {
	needs.Program(t, "python3")
	t.Chdir(t.TempDir())
	for name, source := range map[string]string{
		"shared.py": "word = 'loaded'",
		"x.thermos": `import ConfigParser, StringIO, imp
parser = ConfigParser.SafeConfigParser()
parser.readfp(StringIO.StringIO('[s]\nword = parsed'))
export(SimpleTask('x', ' '.join([parser.get('s', 'word'), imp.load_source('shared', 'shared.py').word, '\$HOME'])))`,
	} {
		if err := os.WriteFile(name, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	f, err := Python{Program: os.Getenv("DEWAR_PYTHON"), Out: &out}.readFile("x.thermos", nil)
	if err != nil || out.Len() > 0 || !strings.Contains(f.YAML(), `parsed loaded \`) {
		t.Errorf("%v; printed %q", err, out.String())
	}
}
