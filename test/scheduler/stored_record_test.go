package scheduler

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// TestRecordStoredData writes the archive of each release that has none yet, if -rewrite is set. The release's
// own scheduler, executor and dewar play a history with all that its log format supports.
func TestRecordStoredData(t *testing.T) {
	for _, release := range programs.Releases {
		if pathExists(storedArchive(release)) {
			continue
		}
		if !*transcript.Rewrite {
			t.Fatalf("%s is missing; record it with -rewrite", storedArchive(release))
		}
		t.Run(release.String(), func(t *testing.T) {
			r := startRecording(t, release)
			r.playHistory()
			r.saveState(storedLog)
			r.forceSnapshot()
			r.saveState(storedSnapshot)
			r.checkDirectUpgrade()
			r.writeArchive()
		})
	}
}

// The first log format whose releases have each feature.
const (
	updatesSince        = 2
	limitedTokenSince   = 3
	volumesSince        = 3
	atomicSince         = 8
	holdsSince          = 9
	queueByDefaultSince = 12
)

// recording is a cluster of a release.
type recording struct {
	cliUser
	release  programs.Release
	stateDir string
	files    string // the directory that becomes the archive
	prefix   string // of job keys
}

func startRecording(t *testing.T, release programs.Release) *recording {
	bin := release.Dir(t)
	f := newCluster(t, 2, false)
	f.cli = filepath.Join(bin, "dewar")
	f.node = f.newNode()
	f.bin = bin
	r := &recording{release: release, stateDir: t.TempDir(), files: t.TempDir(), prefix: f.ownRole() + "/test/"}
	r.cliUser = cliUser{fixture: f, program: f.cli}
	f.Token = r.issueTokens()
	f.options = append(f.options, "--dir", r.stateDir, "--name", "node", "--role", "dewar", "--tokens", filepath.Join(r.files, storedTokens),
		"--shim", filepath.Join(bin, "dewar-shim"), "--executor", filepath.Join(bin, "dewar-executor"))
	f.startNode(f.node)
	r.cliUser = f.newCLIUser()
	r.env = append(r.env, "DEWAR_TOKEN="+f.Token)
	return r
}

// issueTokens writes the token file, and returns the token of an administrator.
func (r *recording) issueTokens() string {
	tokens := []storedToken{{Name: "ada", Role: v1.RoleAdmin}, {Name: "ci", Role: v1.RoleDeploy}, {Name: "monitoring", Role: v1.RoleRead}}
	if r.release.LogFormat >= limitedTokenSince {
		tokens = append(tokens, storedToken{Name: "team", Role: v1.RoleDeploy, JobRoles: []string{"api", "www"}})
	}
	var file strings.Builder
	for i, token := range tokens {
		args := []string{"cluster", "token", "--json", token.Name, token.Role}
		if token.JobRoles != nil {
			args = append(args, "--roles", strings.Join(token.JobRoles, ","))
		}
		var issued struct{ Token, Line string }
		r.must(json.Unmarshal([]byte(r.dewar(0, args...)), &issued))
		tokens[i].Token = issued.Token
		fmt.Fprintln(&file, issued.Line)
	}
	secrets, err := json.Marshal(tokens)
	r.must(err)
	r.must(os.WriteFile(filepath.Join(r.files, storedSecrets), secrets, 0o600))
	r.must(os.WriteFile(filepath.Join(r.files, storedTokens), []byte(file.String()), 0o600))
	return tokens[0].Token
}

// jobFile writes a file with one job, whose task runs a command.
func (r *recording) jobFile(name, fields, taskFields, cmdline string) string {
	const format = `jobs: [{role: %s, environment: test, cluster: here, name: %s, %s, task: {%s
  resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: p, logger: {mode: standard}, cmdline: %q}]}}]`
	path := filepath.Join(r.TempDir(), name+".yaml")
	r.must(os.WriteFile(path, fmt.Appendf(nil, format, r.ownRole(), name, fields, taskFields, cmdline), 0o600))
	return path
}

// serverCommand returns a command that runs for long enough, and differs for each version.
func serverCommand(version int) string {
	return fmt.Sprintf("exec sleep %d # {{thermos.ports[http]}}", 1000+version)
}

func (r *recording) playHistory() {
	const service = "service: true, instances: 2"
	const nowhere = ", constraints: {host: nowhere}"
	r.dewar(0, "job", "create", "--wait", r.jobFile("web", service, "", serverCommand(1)))
	if r.release.LogFormat >= volumesSince {
		r.dewar(0, "job", "create", "--wait", r.jobFile("db", "service: true", "storage: [{name: data, size: 1MB}],", serverCommand(1)))
	}

	// The log has a restore, which brings back a task that was stopped after the backup. It comes early,
	// because it replaces all that replay has computed until then. But it delays the creation of volumes.
	backup := filepath.Join(r.TempDir(), "backup")
	r.dewar(0, "cluster", "backup", backup)
	r.dewar(0, "job", "scale", "--wait", r.prefix+"web", "1")
	data, err := os.ReadFile(backup)
	r.must(err)
	r.mustDo(http.MethodPut, "/v1/cluster/backup", data, nil)
	r.waitForStableState()

	r.dewar(0, "job", "create", "--wait", r.jobFile("succeeded", "instances: 2", "", "true"))
	r.dewar(1, "job", "create", "--wait", r.jobFile("failed", "max_task_failures: 2", "", "echo no such table >&2; exit 3"))
	r.dewar(0, "job", "create", r.jobFile("pending", service+nowhere, "", serverCommand(1)))
	r.dewar(0, "job", "create", "--wait", r.jobFile("stopped", service, "", serverCommand(1)))
	r.dewar(0, "job", "kill", "--wait", "--reason", "no longer needed", r.prefix+"stopped")
	r.dewar(0, "job", "scale", "--wait", r.prefix+"web", "3")
	r.dewar(0, "job", "restart", "--wait", r.prefix+"web/0")
	if r.release.LogFormat < updatesSince {
		return
	}

	const quick = service + ", update_config: {watch: 1s}"
	r.dewar(0, "job", "create", "--wait", r.jobFile("api", quick, "", serverCommand(1)))
	r.dewar(0, "job", "update", "--wait", r.jobFile("api", quick, "", serverCommand(2)))
	r.dewar(1, "job", "update", "--wait", r.jobFile("api", quick, "", "exit 1"))
	r.dewar(0, "job", "create", "--wait", r.jobFile("canary", quick, "", serverCommand(1)))
	r.dewar(0, "job", "update", r.jobFile("canary", service+", update_config: {watch: 1s, canary: 1}", "", serverCommand(2)))
	r.dewar(0, "job", "create", "--wait", r.jobFile("overlap", quick, "", serverCommand(1)))
	r.dewar(0, "job", "update", r.jobFile("overlap", service+nowhere+", update_config: {overlap: true, start_timeout: 1h}", "", serverCommand(2)))
	r.dewar(0, "job", "create", r.jobFile("report", "cron_schedule: '@yearly'", "", "true"))
	r.dewar(0, "cron", "start", r.prefix+"report")
	r.dewar(0, "quota", "set", r.ownRole(), "--cpu", "100")
	r.dewar(0, "cluster", "drain", "spare.example")
	if r.release.LogFormat >= atomicSince {
		r.dewar(0, "job", "run", "--atomic", r.jobFile("api", quick, "", serverCommand(3)))
		r.dewar(1, "job", "run", "--atomic", r.jobFile("api", quick, "", "exit 2"))
	}
	if r.release.LogFormat >= holdsSince {
		r.dewar(0, "job", "update", r.jobFile("api", service+nowhere+", update_config: {start_timeout: 1h}", "", serverCommand(4)))
	}
}

// forceSnapshot fills the log until the scheduler takes a snapshot, and then logs one more change. It
// restores the same backup many times, because that does not enlarge the state.
func (r *recording) forceSnapshot() {
	r.dewar(0, "job", "create", r.jobFile("large", "constraints: {host: nowhere}", "", "true "+strings.Repeat("x", 100<<10)))
	backup := r.waitForStableState()
	for restores := 0; !r.hasSnapshot(); restores++ {
		if restores == 1000 {
			r.Fatal("the scheduler takes no snapshot")
		}
		r.mustDo(http.MethodPut, "/v1/cluster/backup", backup, nil)
	}
	r.dewar(0, "job", "scale", "--wait", r.prefix+"web", "4")
}

func (r *recording) hasSnapshot() bool {
	snapshots, err := filepath.Glob(filepath.Join(r.stateDir, "snapshots", "*"))
	r.must(err)
	return len(snapshots) > 0
}

// waitForStableState returns a backup once the state has not changed for a while.
func (r *recording) waitForStableState() []byte {
	const quietPeriod = 4 * time.Second
	var last []byte
	var changed time.Time
	r.waitFor("a stable state", func() bool {
		var backup bytes.Buffer
		r.must(r.Backup(r.Context(), &backup))
		if last == nil || !slices.Equal(recordsOf(last), recordsOf(backup.Bytes())) {
			changed = time.Now()
		}
		last = backup.Bytes()
		return time.Since(changed) > quietPeriod
	})
	return last
}

// saveState adds the state directory and its backup to the files.
func (r *recording) saveState(name string) {
	backup := r.waitForStableState()
	r.node.kill()
	if r.hasSnapshot() != (name == storedSnapshot) {
		r.Fatalf("the directory %s has a snapshot: %v", name, r.hasSnapshot())
	}
	r.must(os.WriteFile(filepath.Join(r.files, name+backupSuffix), backup, 0o600))
	r.must(os.CopyFS(filepath.Join(r.files, name), os.DirFS(r.stateDir)))
	r.node.start()
}

// checkDirectUpgrade checks that the present scheduler takes over the live cluster without replacing a task.
func (r *recording) checkDirectUpgrade() {
	runningTasks := func() (ids []string) {
		r.waitForStableState()
		var all v1.Tasks
		r.mustDo(http.MethodGet, "/v1/tasks", nil, &all)
		for _, t := range all.Tasks {
			if t.Status == v1.TaskRunning {
				ids = append(ids, t.ID)
			}
		}
		slices.Sort(ids)
		return ids
	}
	before := runningTasks()
	r.node.stop()
	r.bin = tree
	r.node.start()
	if after := runningTasks(); len(after) == 0 || !slices.Equal(after, before) {
		r.Fatalf("after the upgrade, the running tasks are %q, want %q", after, before)
	}
}

func (r *recording) writeArchive() {
	if r.Failed() {
		return
	}
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	w.RegisterCompressor(zstd.ZipMethodWinZip, zstd.ZipCompressor(zstd.WithEncoderLevel(zstd.SpeedBestCompression)))
	r.must(filepath.WalkDir(r.files, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		r.must(err)
		file, err := w.CreateHeader(&zip.FileHeader{Name: strings.TrimPrefix(path, r.files+"/"), Method: zstd.ZipMethodWinZip})
		r.must(err)
		_, err = file.Write(data)
		return err
	}))
	r.must(w.Close())
	r.must(os.WriteFile(storedArchive(r.release), archive.Bytes(), 0o644))
}
