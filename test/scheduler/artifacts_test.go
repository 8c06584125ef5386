package scheduler

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

func TestJobWithArtifactsAndFiles(t *testing.T) {
	const script = "#!/bin/sh\n> ../$(cat ../conf/name)\nexec sleep 1000\n"
	var downloads, stalled atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stalled" {
			stalled.Add(1)
			<-r.Context().Done()
			stalled.Add(-1)
			return
		}
		downloads.Add(1)
		_, _ = io.WriteString(w, script)
	}))
	t.Cleanup(server.Close)
	f := newImageFixture(t)
	jobFile := func(name, fields, content, config string) string {
		dir := t.TempDir()
		text := fmt.Sprintf(`jobs: [{name: %s, role: www, environment: test, cluster: here, %s task: {
  resources: {cpu: 0.1, ram: 64MB}, processes: [{name: p, cwd: "{{task.sandbox}}/app", cmdline: exec ./serve}], files: [{path: conf/name, source: name.txt}],
  artifacts: [{url: "%s/%[1]s", sha256: %[4]x, dest: app/serve, mode: 755}]}}]`, name, fields, server.URL, sha256.Sum256([]byte(content)))
		for name, data := range map[string]string{"job.yaml": text, "name.txt": config} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return filepath.Join(dir, "job.yaml")
	}

	const service = "service: true, instances: 2, update_config: {batch_size: 2, watch_secs: 0},"
	f.checkDewar(0, "created", "job", "create", jobFile("web", service, script, "old-{{mesos.instance}}"))
	f.waitForFile("old-[01]", 2)
	next := jobFile("web", service, script, "new-{{mesos.instance}}")
	f.checkDewar(1, `files[conf/name].content, line 1: "old-`, "job", "diff", next)
	f.checkDewar(0, "to update", "job", "update", next)
	f.waitForFile("new-[01]", 2)
	if n := downloads.Load(); n != 1 { // the agents share this host's cache
		t.Errorf("the artifact was downloaded %d times, want once", n)
	}

	f.checkDewar(0, "created", "job", "create", jobFile("wrong", "", "other content", ""))
	f.waitForExit("wrong", "FAILED", "checksum mismatch")
	f.checkDewar(0, "checksum mismatch", "job", "why", "www/test/wrong")

	f.checkDewar(0, "created", "job", "create", jobFile("stalled", "", "never sent", ""))
	f.waitFor("the download to start", func() bool { return stalled.Load() == 1 })
	f.waitForExit("stalled", "STARTING", "")
	f.checkDewar(0, "downloading 1 artifact", "job", "why", "www/test/stalled")
	f.checkDewar(0, "kill", "job", "kill", "www/test/stalled")
	f.waitForExit("stalled", "KILLED", "killed")
	f.waitFor("the download to stop", func() bool { return stalled.Load() == 0 })
}
