package scheduler

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// testdata/stored has an archive of what each release has written; see TestRecordStoredData. It has these files:
const (
	storedLog      = "log"         // a state directory without a snapshot, whose log has the whole history
	storedSnapshot = "snapshot"    // the same directory later, with a snapshot and further entries
	backupSuffix   = ".backup"     // follows the name of a directory, for the release's backup of that state
	storedTokens   = "tokens"      // the scheduler's token file
	storedSecrets  = "tokens.json" // the storedTokens
)

// storedToken is a token, and what the release has issued it for.
type storedToken struct {
	Token    string
	Name     string
	Role     string
	JobRoles []string
}

func storedArchive(release programs.Release) string {
	return filepath.Join("testdata/stored", release.String()+".zip")
}

// The state directories, backups and tokens of every release open whole, and an upgrade keeps all
// jobs, tasks and volumes.
func TestStoredData(t *testing.T) {
	for _, release := range programs.Releases {
		t.Run(release.String(), func(t *testing.T) {
			t.Parallel()
			archive, err := zip.OpenReader(storedArchive(release))
			if err != nil {
				t.Fatalf("%v; record it with -run RecordStoredData -rewrite", err)
			}
			defer archive.Close()
			archive.RegisterDecompressor(zstd.ZipMethodWinZip, zstd.ZipDecompressor())
			t.Run("log", func(t *testing.T) { checkStoredDir(t, release, archive, storedLog) })
			t.Run("snapshot", func(t *testing.T) {
				needs.Time(t)
				checkStoredDir(t, release, archive, storedSnapshot)
			})
			t.Run("backup", func(t *testing.T) { checkStoredBackup(t, release, archive) })
		})
	}
}

// checkStoredDir checks that a directory has the state that the release had, record by record.
func checkStoredDir(t *testing.T, release programs.Release, archive fs.FS, name string) {
	dir := t.TempDir()
	stored, err := fs.Sub(archive, name)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, stored); err != nil {
		t.Fatal(err)
	}
	want := readStored(t, archive, name+backupSuffix)
	s := openStore(t, dir)
	var got bytes.Buffer
	if err := s.Backup(&got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(recordsOf(want), recordsOf(got.Bytes())); diff != "" {
		t.Fatalf("the state differs (-release +tree):\n%s", diff)
	}
	if err := s.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkUpgraded(t, release, archive, s, want)
}

func checkStoredBackup(t *testing.T, release programs.Release, archive fs.FS) {
	backup := readStored(t, archive, storedLog+backupSuffix)
	s := openStore(t, t.TempDir())
	if err := s.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Restore(t.Context(), bytes.NewReader(backup)); err != nil {
		t.Fatal(err)
	}
	checkUpgraded(t, release, archive, s, backup)
}

// checkUpgraded checks that a store in the newest format has all that a release's backup has, and that the
// API shows it to the holders of the release's tokens.
func checkUpgraded(t *testing.T, release programs.Release, archive fs.FS, s *store.Store, backup []byte) {
	var upgraded bytes.Buffer
	if err := s.Backup(&upgraded); err != nil || s.Format() != fsm.Format {
		t.Fatalf("got a log of format %d, and the error %v", s.Format(), err)
	}
	want := inventoryOf(t, backup)
	if diff := cmp.Diff(want, inventoryOf(t, upgraded.Bytes())); diff != "" {
		t.Errorf("the upgrade has changed the state (-before +after):\n%s", diff)
	}

	c := &client.Client{URLs: []string{serveAPI(t, s, readStored(t, archive, storedTokens))}}
	var tokens []storedToken
	if err := json.Unmarshal(readStored(t, archive, storedSecrets), &tokens); err != nil || len(tokens) == 0 {
		t.Fatalf("got %d tokens, and the error %v", len(tokens), err)
	}
	for _, token := range tokens {
		c.Token = token.Token
		id, err := c.Identity(t.Context())
		if err != nil || id.Name != token.Name || id.Role != token.Role || !slices.Equal(id.JobRoles, token.JobRoles) {
			t.Errorf("got the identity %+v and the error %v, want %+v", id, err, token)
		}
	}
	c.Token = tokens[0].Token
	var keys []fsm.Key
	s.View(func(state *fsm.State) { keys = slices.Collect(maps.Keys(state.Jobs)) })
	checkCollisionPolicies(t, release, s)
	for _, key := range keys {
		if _, err := c.JobStatus(t.Context(), string(key)); err != nil {
			t.Errorf("status of %s: %v", key, err)
		}
		if _, err := c.ExplainJob(t.Context(), string(key), client.AllInstances); err != nil {
			t.Errorf("explain %s: %v", key, err)
		}
	}
}

// checkCollisionPolicies checks that the stored cron jobs, whose files name no policy, keep the default of
// their release.
func checkCollisionPolicies(t *testing.T, release programs.Release, s *store.Store) {
	want := task.CollisionKill
	if release.LogFormat >= queueByDefaultSince {
		want = task.CollisionQueue
	}
	s.View(func(state *fsm.State) {
		for key, job := range state.Jobs {
			if policy := job.CurrentJob().CronCollision; job.Cron != nil && policy != want {
				t.Errorf("%s has the cron_collision_policy %q, want %q", key, policy, want)
			}
		}
	})
}

// recordsOf returns the lines of a backup without its header and trailer.
func recordsOf(backup []byte) []string {
	lines := slices.Collect(strings.Lines(string(backup)))
	return lines[1 : len(lines)-1]
}

// inventoryOf describes what no upgrade may change in a backup.
func inventoryOf(t *testing.T, backup []byte) (items []string) {
	add := func(values ...any) {
		item, err := json.Marshal(values)
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, string(item))
	}
	for _, line := range recordsOf(backup) {
		var r fsm.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		switch {
		case r.State != nil:
			add("framework", r.State.Framework)
		case r.Job != nil:
			add("job", r.Job.Key, r.Job.Size, r.Job.Revision, r.Job.Update != nil, r.Job.Cron != nil)
			for _, revision := range slices.Sorted(maps.Keys(r.Job.Configs)) {
				add("revision", revision, r.Job.Configs[revision].Job)
			}
		case r.Instance != nil:
			add("instance", r.Slot, r.Instance.Wanted, r.Instance.Task)
		case r.Task != nil:
			add("task", r.Task.ID, r.Task.Revision, r.Task.Status, r.Task.Host, r.Task.Ports)
		case r.Volume != nil:
			add("volume", r.Volume.ID, r.Volume.Slot(), r.Volume.State, r.Volume.Host)
		case r.Quota != nil:
			add("quota", r.Role, r.Quota)
		case r.Drain != nil:
			add("drain", r.Drain)
		}
	}
	return items
}

func readStored(t *testing.T, archive fs.FS, name string) []byte {
	t.Helper()
	data, err := fs.ReadFile(archive, name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// openStore opens a single node, and returns when it has applied its whole log.
func openStore(t *testing.T, dir string) *store.Store {
	t.Helper()
	s, err := store.Open(store.Config{Dir: dir, Log: logging.NewFunc(t.Logf)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-s.Leading():
	case <-s.Ended():
		t.Fatal(s.Err())
	case <-time.After(waitTimeout):
		t.Fatal("the store did not become the leader")
	}
	return s
}

// serveAPI serves a store with the contents of a token file, and returns the URL.
func serveAPI(t *testing.T, s *store.Store, tokens []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(path, tokens, 0o600); err != nil {
		t.Fatal(err)
	}
	svc, err := service.New(service.Config{Store: s, Tokens: path})
	if err != nil {
		t.Fatal(err)
	}
	server, err := api.Listen(svc, api.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return server.URL()
}
