package file

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

const testDigest = "5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef"

func jobWith(fields string) string {
	return "jobs: [{role: www, environment: prod, cluster: c, task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: x}], " + fields + "}}]"
}

// The content passes through the client, the scheduler and the executor, which all expand templates.
func TestFileContentReachesExecutor(t *testing.T) {
	const literal = "\ufeff{{ .Name }} {{&x}} {{{a}}} {{thermos.ports[no]}} {{mesos.\r\n"
	sources := map[string]string{"proxy.cfg": "{{mesos.instance}} {{thermos.ports[http]}} {{&x}} {{profile.v}}\r\n", "mail.tmpl": literal}
	text := jobWith("files: [{path: a, source: proxy.cfg}, {path: b, source: mail.tmpl, template: false, mode: 600}, {path: empty}]")
	client, err := parseWithFiles(t, text, sources).Jobs(task.Bindings{"profile.v": "1.4"})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(client.Variables, "profile.v") {
		t.Errorf("Variables = %v, want profile.v from the source", client.Variables)
	}
	sent, err := JobYAML(*client.Entries[0].Job)
	if err != nil {
		t.Fatal(err)
	}
	f, err := ParseJob("job", []byte(sent))
	if err != nil {
		t.Fatal(err)
	}
	scheduler, err := f.Jobs(nil)
	if err != nil {
		t.Fatal(err)
	}
	data, err := task.Assignment{Task: scheduler.Entries[0].Task}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	assigned, err := task.ReadAssignment(data)
	if err != nil {
		t.Fatal(err)
	}
	for _, ports := range [][]string{scheduler.Entries[0].Ports, assigned.PortNames()} {
		if !slices.Equal(ports, []string{"http"}) {
			t.Errorf("ports = %v, want [http]", ports)
		}
	}
	got, err := assigned.Bind(task.Bindings{task.InstanceVariable: "2", task.PortVariable("http"): "80"})
	if err != nil {
		t.Fatal(err)
	}
	if a, b := got.Files[0], got.Files[1]; a.Content != "2 80 {{x}} 1.4\r\n" || b.Content != literal || b.Mode.OrDefault() != 0o600 || got.Files[2].Content != "" {
		t.Errorf("files = %+v", got.Files)
	}
}

func TestSchedulerRejectsSource(t *testing.T) {
	f, err := ParseJob("job", []byte(jobWith("files: [{path: a, source: proxy.cfg}]")))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Jobs(nil); err == nil || !strings.Contains(err.Error(), "put its text in content") {
		t.Errorf("Jobs() = %v, want an error about source", err)
	}
}

func TestInvalidFilesAndArtifacts(t *testing.T) {
	sources := map[string]string{"binary": "\xff", "large": strings.Repeat("x", task.MaxFilesSize+1), "half": strings.Repeat("x", task.MaxFilesSize/2+1), "jinja": "a\n{{ user }}\n"}
	artifact := func(fields string) string { return "artifacts: [{sha256: " + testDigest + ", " + fields + "}]" }
	for fields, want := range map[string]string{
		"files: [{path: a/../../b}]":                                       "leaves the sandbox",
		"files: [{path: ./.logs/x}]":                                       "reserved for Dewar",
		"files: [{path: conf/}]":                                           "must name a file",
		"files: [{path: /etc/a}]":                                          "requires an image",
		"image: web, files: [{path: /proc/a}]":                             "reserved for the kernel",
		"files: [{path: a}, {path: ./a}]":                                  "duplicate file path",
		"files: [{path: a/b}, {path: a}]":                                  "cannot also be a directory",
		"storage: [{name: data, size: 1GB}], files: [{path: data/a}]":      "inside storage",
		"files: [{path: a, mode: 4755}]":                                   "invalid mode",
		"files: [{path: a, content: x, source: half}]":                     "mutually exclusive",
		"files: [{path: a, source: missing}]":                              "source: ",
		"files: [{path: a, source: binary}]":                               "not valid UTF-8",
		"files: [{path: a, source: large}]":                                "limit 512 KiB",
		"files: [{path: a, source: half}, {path: b, source: half}]":        "limit 512 KiB",
		"files: [{path: a, source: jinja}]":                                "line 2 of jinja; template: false",
		"artifacts: [{url: 'https://u:hunter2@repo.example/a?hunter2'}]":   "requires sha256 in a job",
		"artifacts: [{url: 'https://repo.example/a', sha256: abc}]":        "64 hexadecimal digits",
		"artifacts: [{source: dist}]":                                      "use url and sha256",
		"artifacts: [{dest: app}]":                                         "url or source",
		artifact("url: 'ftp://u:hunter2@repo.example/a'"):                  "expected http://",
		artifact("url: 'https://u:hunter2/x@repo.example/a'"):              "percent-encode",
		artifact("url: 'https://repo.example/'"):                           "does not end in a file name",
		artifact("url: 'https://repo.example/a.tgz', dest: ../x"):          "leaves the sandbox",
		artifact("url: 'https://repo.example/a', dest: /x"):                "leaves the sandbox",
		artifact("url: 'https://repo.example/a', unpack: true, mode: 755"): "mode cannot be used",
	} {
		_, err := parseWithFiles(t, jobWith(fields), sources).Validate(nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q and no password", fields, err, want)
		}
	}
}
