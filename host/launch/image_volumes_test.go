package launch

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckImageVolumes(t *testing.T) {
	volumes := map[string][]string{"db": {"/var/lib/db/data"}, "two": {"/logs", "state/"}}
	const lost = `image db keeps its data in "/var/lib/db/data"`
	for _, c := range []struct {
		name, storage, fields, processes string
		want                             string // empty if the task passes
	}{
		{"no path", "", "", "image: db", lost},
		{"another path", "path: /srv", "", "image: db", `if the data is already in "/srv", do not change that path`},
		{"another path in a variable", "path: /srv", "", "image: db, env: {DATA: /srv/db}", ""},
		{"a path below in a flag", "path: /var/lib/db/data/base", "", "image: db, argv: [db, --dir=/var/lib/db/data/base]", ""},
		{"the end of another directory", "path: /data", "", "image: db, env: {DATA: /var/lib/db/data}", lost},
		{"the start of another directory", "path: /srv", "", "image: db, env: {DATA: /srv-old}", lost},
		{"a path with the same prefix", "path: /var/lib/d", "", "image: db", lost},
		{"a path below", "path: /var/lib/db/data/base", "", "image: db", lost},
		{"the path", "path: /var/lib/db/data", "", "image: db", ""},
		{"a path above", "path: /var/lib/db", "", "image: db", ""},
		{"one of two", "path: /state", "", "image: two", ""},
		{"that of another image", "path: /logs", "", "image: db}, {name: q, image: two", ""},
		{"no volumes", "", "", "image: plain", ""},
		{"all mounted", "", "isolation: {volumes: [{source: /srv, target: /var/lib}]}", "image: db", ""},
		{"one of two mounted", "", "isolation: {volumes: [{source: /srv, target: /logs}]}", "image: two", `its data in "/state",`},
		{"a template", "", "", "image: db, env: {DATA: '{{ storage.db-data }}/db'}", ""},
		{"a variable", "", "", "image: db, cmdline: db -D $DEWAR_STORAGE_DB_DATA", ""},
		{"the sandbox", "", "cwd: '{{task.sandbox}}/db-data'", "image: db", ""},
		{"a sidecar with another user", "", "", "cmdline: app}, {name: q, image: db, user: www", ""},
		{"the owner", "user: 'www:www'", "", "image: db, user: www", lost},
		{"root", "user: www", "", "image: db, user: root", lost},
	} {
		text := fmt.Sprintf("name: t\nstorage: [{name: db-data, size: 1MB, %s}]\n%s\nprocesses: [{name: p, %s}]", c.storage, c.fields, c.processes)
		req := Request{File: parse(t, text)}
		err := req.CheckImageVolumes(func(image string) []string { return volumes[image] })
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
