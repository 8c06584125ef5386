package test

import (
	"encoding/pem"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// The tests in this file run the files of examples/fields, from which
// the task file reference takes its examples. A file's task fails if its fields do not
// work as described.

func TestFields(t *testing.T) {
	needs.Program(t, "python3")
	portNames := map[string][]string{"stop": {"admin"}, "checks": {"http"}, "job": {"health"}, "shorthand": {"health"}, "notify": {"alerts"}}
	for _, name := range []string{"process", "start", "order", "stop", "checks", "job", "aurora", "local-files", "shorthand", "notify", "ports", "self-healing"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newFixture(t)
			h.run(0, name, "fields/"+name+".yaml", portFlags(t, portNames[name]...)...)
			if exists(h.sandbox(name, "missing")) {
				t.Errorf("not everybody was asked to end: %s", h.read(name, "asked"))
			}
			h.dewar(0, "rm", name) // notify's supervisor is still trying to reach the server that has ended
		})
	}
}

// TestFieldsOfSecrets also checks that no file of the task has the secret.
func TestFieldsOfSecrets(t *testing.T) {
	self, err := sandbox.LookupUser("")
	if err != nil {
		t.Fatal(err)
	}
	const value = "open sesame"
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, self.Name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, self.Name, "example"), []byte(value+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := newFixture(t)
	h.env = append(h.env, "DEWAR_SECRETS="+dir)
	h.run(0, "secrets", "fields/secrets.yaml")
	files := 0
	err = filepath.WalkDir(h.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		files++
		content, err := os.ReadFile(path)
		if strings.Contains(string(content), value) {
			t.Errorf("%s has the secret", path)
		}
		return err
	})
	if err != nil || files == 0 {
		t.Errorf("%d files were read, %v", files, err)
	}
}

func TestFieldsOfUpdates(t *testing.T) {
	for _, name := range []string{"batches", "growing"} {
		t.Run(name, func(t *testing.T) {
			newFixture(t).run(0, name, "fields/update.yaml", "--task", name)
		})
	}
}

func TestFieldsOfCron(t *testing.T) { newFixture(t).run(0, "backup", "fields/cron.yaml") }

func TestFieldsOfStorage(t *testing.T) { newFixture(t).run(0, "storage", "fields/storage.yaml") }

func TestFieldsOfTiers(t *testing.T) {
	newFixture(t).run(0, "shop", "fields/tier.yaml", "--task", "shop")
	newFixture(t).run(0, "logs", "fields/machines.yaml", "--task", "logs")
}

// TestFieldsAreRun checks that every file is run.
func TestFieldsAreRun(t *testing.T) {
	files, err := filepath.Glob("../examples/fields/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %v, %v; want at least one file", files, err)
	}
	source := text(t, "fields_test.go") + text(t, "images/network_test.go")
	for _, file := range files {
		if name := strings.TrimSuffix(filepath.Base(file), ".yaml"); !strings.Contains(source, `"`+name+`"`) && !strings.Contains(source, `"fields/`+name+`.yaml"`) {
			t.Errorf("no test runs %s", file)
		}
	}
}

// TestFieldsOfServers runs checks of servers that use TLS and gRPC.
func TestFieldsOfServers(t *testing.T) {
	secure := httptest.NewUnstartedServer(http.HandlerFunc(answer))
	secure.EnableHTTP2 = true
	secure.StartTLS()
	t.Cleanup(secure.Close)
	plain := httptest.NewUnstartedServer(http.HandlerFunc(answer))
	plain.Config.Protocols = new(http.Protocols)
	plain.Config.Protocols.SetUnencryptedHTTP2(true)
	plain.Start()
	t.Cleanup(plain.Close)
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o644); err != nil {
		t.Fatal(err)
	}
	newFixture(t).run(0, "s", "fields/servers.yaml", "--bind", "profile.ca="+authority, "--port", "https="+portOf(t, secure.URL), "--port", "grpc="+portOf(t, plain.URL))
}

// answer responds to HTTP requests with "ok" and to gRPC health checks with SERVING.
func answer(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Content-Type") != "application/grpc" {
		_, _ = io.WriteString(w, "ok")
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Trailer", "Grpc-Status")
	_, _ = io.WriteString(w, "\x00\x00\x00\x00\x02\x08\x01")
	w.Header().Set("Grpc-Status", "0")
}

func portOf(t *testing.T, address string) string {
	t.Helper()
	at, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	return at.Port()
}

func TestFieldsOfLimits(t *testing.T) {
	needs.Root(t)
	needs.Program(t, "python3")
	if host, err := cgroup.Detect(); err != nil {
		t.Fatal(err)
	} else if !host.Controllers["cpuset"].Usable {
		t.Skipf("%scontrol groups that limit: %s", needs.ReasonKernel, host.Controllers["cpuset"].Reason)
	}
	newFixture(t).run(0, "limits", "fields/limits.yaml")
}

// TestFieldsOfDevices needs limits that only a kernel with v2 has.
func TestFieldsOfDevices(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.CgroupV2(t, "memory", "io")
	requireController(t, "io")
	h := newFixture(t)
	h.root = filepath.Join(needs.ProjectQuota(t, "ext4"), "tasks")
	h.run(0, "devices", "fields/devices.yaml", "--isolation", "cgroup")
}

func TestFieldsOfIsolation(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	h := newFixture(t)
	h.run(0, "isolation", "fields/isolation.yaml")

	image := t.TempDir()
	script := `mkdir -p root/bin && cp "$1" root/bin/sh && chmod -R a+rx root && tar -C root -cf image.tar .`
	pack := exec.Command("sh", "-ec", script, "sh", needs.Program(t, "busybox"))
	pack.Dir = image
	if said, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("pack an image: %v\n%s", err, said)
	}
	h.run(0, "image", "fields/image.yaml", "--bind", "profile.image="+filepath.Join(image, "image.tar"))
}

// TestFieldsOfImages runs an image from an archive, which the test makes as docker save would.
func TestFieldsOfImages(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	dir := t.TempDir()
	script := `mkdir -p root/bin root/etc && cp "$1" root/bin/sh && ln root/bin/sh root/bin/id && echo web:x:12:34::/: > root/etc/passwd && chmod -R a+rX . && tar -C root -cf layer.tar .
cat > config.json <<-END
	{"os": "linux", "architecture": "$2", "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"]},
	 "config": {"Entrypoint": ["/bin/sh", "-c"], "Cmd": ["test \$(id -u):\$(pwd) = 12:/etc"], "Env": ["FROM=image"], "User": "web", "WorkingDir": "/etc"}}
END
echo '[{"Config": "config.json", "RepoTags": ["web:1"], "Layers": ["layer.tar"]}]' > manifest.json
tar -cf image.tar manifest.json config.json layer.tar`
	pack := exec.Command("sh", "-ec", script, "sh", needs.Program(t, "busybox"), runtime.GOARCH)
	pack.Dir = dir
	if said, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("pack an image: %v\n%s", err, said)
	}
	h := newFixture(t)
	h.env = append(h.env, "DEWAR_IMAGES="+filepath.Join(t.TempDir(), "images"))
	h.run(0, "docker", "fields/docker.yaml", "--bind", "profile.image="+filepath.Join(dir, "image.tar"))
}

func TestFieldsOfContainers(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	r := registry.Start(t)
	r.Push("web:1", registry.Config{})
	h := newFixture(t)
	h.env = append(h.env, "DEWAR_IMAGES="+filepath.Join(t.TempDir(), "images"))
	for _, name := range []string{"docker", "mesos"} {
		h.run(0, name, "fields/container.yaml", "--task", name, "--bind", "profile.image="+r.Host+"/web")
	}
}

func TestFieldsOfFiles(t *testing.T) {
	repo := serveFiles(t, map[string][]byte{
		"/shop-1.4.tar.gz": siteArchive(t), "/download": siteArchive(t), "/tools/migrate": []byte("#!/bin/sh\necho migrated\n"),
	})
	h := newFixture(t)
	h.env = append(h.env, "DEWAR_IMAGES="+t.TempDir())
	h.run(0, "files", "fields/files.yaml", "--bind", "profile.repo="+repo, "--bind", "profile.sha256=9cc3d2e4140149ddfe8413a62309b36bd69de0da50a6a8ee59a26c7157c107f3")
}
