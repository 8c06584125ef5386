package file

import (
	"strings"
	"testing"
)

func TestWarnsAboutCwdInSource(t *testing.T) {
	for name, tc := range map[string]struct {
		artifacts, fields string
		want              string // the corrected line; "" for no warning
	}{
		"the source":        {`{source: ./app, dest: code}`, `cwd: app`, `cwd: "{{task.sandbox}}/code"`},
		"below the source":  {`{source: ., dest: code/}`, `cwd: web/src`, `cwd: "{{task.sandbox}}/code/web/src"`},
		"absolute":          {`{source: app}`, `cwd: /project/app/`, `cwd: "{{task.sandbox}}"`},
		"nested sources":    {`{source: app, dest: inner}, {source: ., dest: outer}`, `cwd: app`, `cwd: "{{task.sandbox}}/inner"`},
		"above the source":  {`{source: app}`, `cwd: .`, ""},
		"a longer name":     {`{source: app}`, `cwd: apple`, ""},
		"the copy":          {`{source: ., dest: app}`, `cwd: "{{task.sandbox}}/app"`, ""},
		"inside an image":   {`{source: /app}`, `cwd: /app, image: redis`, ""},
		"copy, in an image": {`{source: ., dest: app}`, `cwd: "{{ task.sandbox }}/app", image: redis`, ""},
		"a download":        {`{url: "http://repo.example/project.tar"}`, `cwd: /project.tar`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := Parse("/project/t.yaml", []byte("artifacts: ["+tc.artifacts+"]\nprocesses: [{name: p, cmdline: x, "+tc.fields+"}]"))
			if err != nil {
				t.Fatal(err)
			}
			c, err := f.Check(nil)
			if err != nil {
				t.Fatal(err)
			}
			if tc.want == "" && len(c.Warnings) == 0 {
				return
			}
			if tc.want == "" || len(c.Warnings) != 1 || c.Warnings[0].Line != 2 || !strings.Contains(c.Warnings[0].Sentence, "use "+tc.want+";") {
				t.Errorf("got warnings %v, want %q", c.Warnings, tc.want)
			}
		})
	}
}
