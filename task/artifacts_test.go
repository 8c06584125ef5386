package task

import (
	"slices"
	"strings"
	"testing"
)

func TestArtifactTarget(t *testing.T) {
	for _, tc := range []struct {
		artifact Artifact
		archive  bool
		target   string
	}{
		{Artifact{URL: "http://h/a.tar.gz"}, true, "."},
		{Artifact{URL: "http://h/A.ZIP?sig=b.jar#c", Dest: "app/"}, true, "app"},
		{Artifact{URL: "http://h/a.jar?name=a.zip"}, false, "a.jar"},
		{Artifact{URL: "http://h/a.jar", Unpack: new(true), Dest: "classes"}, true, "classes"},
		{Artifact{URL: "http://h/a.tgz", Unpack: new(false), Dest: "lib/"}, false, "lib/a.tgz"},
		{Artifact{URL: "http://h/a.zip", Mode: new(FileMode(0o755)), Dest: "bin/tool"}, false, "bin/tool"},
		{Artifact{URL: "http://h/..%2F..%2Fa%20b.gz"}, false, "a b.gz"},
	} {
		if a := tc.artifact; a.IsArchive() != tc.archive || a.Target() != tc.target {
			t.Errorf("%s: IsArchive() = %t, Target() = %q; want %t, %q", a.URL, a.IsArchive(), a.Target(), tc.archive, tc.target)
		}
	}
}

func TestLocalPathAsURLSuggestsSource(t *testing.T) {
	for url, want := range map[string]bool{"./dist": true, "/srv/app.tgz": true, "file:///srv/app.tgz": true, "ftp://h/app.tgz": false} {
		v := &validator{Task: &Task{Artifacts: []Artifact{{URL: url}}}}
		v.artifacts()
		if len(v.problems) != 1 || strings.Contains(v.problems[0].Sentence, "use source instead of url") != want {
			t.Errorf("%s: got %v, want a hint about source: %t", url, v.problems, want)
		}
	}
}

func TestDiffOfFiles(t *testing.T) {
	a := Task{Artifacts: []Artifact{{URL: "http://h/1.tgz"}}, Files: []File{{Path: "old"}, {Path: "db.conf", Content: "a\nb\nc\nd\ne\n"}}}
	b := Task{Artifacts: []Artifact{{URL: "http://h/2.tgz"}}, Files: []File{{Path: "db.conf", Content: "new\na\nB\nc\ne"}}}
	want := []string{
		`artifacts[0].url: "http://h/1.tgz" → "http://h/2.tgz"`,
		`files[db.conf].content, line 1: nothing → "new\n"`,
		`files[db.conf].content, line 3: "b\n" → "B\n"`,
		`files[db.conf].content, line 5: "d\n" → "e"`,
		`files[db.conf].content, line 6: "e\n" → nothing`,
		`files[old]: {"content":"","path":"old"} → nothing`,
	}
	if got := Diff(a, b); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Diff(a, a); len(got) > 0 {
		t.Errorf("a task differs from itself: %q", got)
	}
}
