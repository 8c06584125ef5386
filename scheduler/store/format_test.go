package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// previousFormat stands for the last release's format, because that may be the newest one too.
const previousFormat = 9

// newerEvent returns an event that previousFormat cannot represent.
func newerEvent() fsm.Event { return fsm.Event{Upgraded: fsm.UpgradeTo(previousFormat + 1)} }

// mixedConfigs returns the configurations of nodes that can write previousFormat.
func (v *virtualNet) mixedConfigs(n int) []Config {
	configs := v.configs(n)
	for i := range configs {
		configs[i].minFormat = previousFormat
	}
	return configs
}

// An event that an older node could not read is rejected, and the error names the node. When
// all nodes are upgraded it is accepted, and from then on no older node is admitted.
func TestOldNodes(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.mixedConfigs(3)
		c[2].MaxFormat = previousFormat
		nodes, term := v.openCluster(c)
		newer := newerEvent()
		expectRejected := func(suffix string) {
			t.Helper()
			_, err := nodes[0].Propose(t.Context(), newer)
			if !errors.Is(err, ErrOldNodes) || !strings.Contains(err.Error(), nodes[2].node.ID+suffix) {
				t.Errorf("with an older node: got %v, want ErrOldNodes naming the node", err)
			}
			t.Log(err)
		}
		expectRejected(fmt.Sprint(" supports only format ", previousFormat))
		if _, err := term.Propose(t.Context(), newEvent("old")); err != nil {
			t.Error(err)
		}
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		expectRejected(" is unreachable")
		c[2].MaxFormat = 0
		v.open(c[2])
		if _, err := nodes[0].Propose(t.Context(), newer); err != nil {
			t.Fatal(err)
		}

		older := v.open(Config{Dir: t.TempDir(), Name: "n4", Bind: "n4:7000", Join: []string{"nowhere:7000"}, Insecure: true, MaxFormat: previousFormat, minFormat: previousFormat})
		if err := nodes[0].AddPeer(context.Background(), older.node.Address); err == nil || !strings.Contains(err.Error(), fmt.Sprint("supports only log format ", previousFormat)) {
			t.Errorf("adding an older node: unexpected result %v", err)
		} else {
			t.Log(err)
		}
	})
}

func TestUpgradeFormat(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.mixedConfigs(3)
		c[1].MaxFormat = previousFormat + 1
		nodes, _ := v.openCluster(c)
		upgrade := func(wantFormat int, wantError string) {
			t.Helper()
			err := nodes[0].UpgradeFormat(t.Context())
			if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
				t.Errorf("UpgradeFormat() = %v, want %q", err, wantError)
			}
			if got := nodes[0].Format(); got != wantFormat {
				t.Errorf("the log has format %d, want %d", got, wantFormat)
			}
		}
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].RequireWritableFormat(t.Context()); err != nil { // it waits for no node
			t.Fatal(err)
		}
		upgrade(previousFormat, "is unreachable")

		nodes[1] = v.open(c[1])
		upgrade(previousFormat+1, fmt.Sprint("supports only format ", previousFormat+1))

		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		c[1].MaxFormat = 0
		v.open(c[1])
		upgrade(fsm.Format, "")
	})
}

func TestMaxFormatOfLeader(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir(), MaxFormat: previousFormat, minFormat: previousFormat})
	waitForTerm(t, s)
	if err := s.UpgradeFormat(t.Context()); err != nil || s.Format() != previousFormat {
		t.Errorf("UpgradeFormat() = %v with format %d, want nil with format %d", err, s.Format(), previousFormat)
	}
	_, err := s.Propose(t.Context(), newerEvent())
	if !errors.Is(err, ErrOldNodes) || !strings.Contains(err.Error(), fmt.Sprint("--max-log-format ", previousFormat)) {
		t.Errorf("Propose() = %v, want an error that names the flag", err)
	}
}

func TestMaxFormatIsNewestOrOfLastRelease(t *testing.T) {
	for format, want := range map[int]string{
		-1:                        "remove the setting",
		fsm.LastReleaseFormat - 1: "remove the setting",
		fsm.Format + 1:            "the newest format is",
	} {
		if err := (Config{Dir: t.TempDir(), MaxFormat: format}).Validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("format %d: got %v, want an error with %q", format, err, want)
		}
	}
	if err := (Config{Dir: t.TempDir(), MaxFormat: fsm.LastReleaseFormat}).Validate(); err != nil {
		t.Error(err)
	}
}

// A running node that cannot read the last release's format keeps the log as it is. A dead one does not.
func TestNodeOfEarlierRelease(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.mixedConfigs(3)
		c[0].minFormat = 0
		c[2].MaxFormat = previousFormat
		nodes, _ := v.openCluster(c)
		leader, old := nodes[0], nodes[2]
		_, err := leader.Propose(t.Context(), newEvent("early"))
		if !errors.Is(err, ErrOldNodes) || !strings.Contains(err.Error(), old.node.ID) || leader.Format() > previousFormat {
			t.Errorf("Propose() = %v with format %d, want ErrOldNodes that names the node, and no upgrade", err, leader.Format())
		}
		if peer, found := leader.FindOldNode(t.Context()); !found || peer.ID != old.node.ID {
			t.Errorf("FindOldNode() = %s, %v; want %s", peer.ID, found, old.node.ID)
		}

		mustClose(t, old)
		mustPropose(t, leader, newEvent("late"))
		if got := leader.Format(); got != fsm.LastReleaseFormat {
			t.Errorf("the log has format %d, want %d", got, fsm.LastReleaseFormat)
		}
	})
}

// rewriteTrailer updates the line count and the checksum in the last line of an edited backup.
func rewriteTrailer(t *testing.T, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	body, _, _ := bytes.Cut(data, []byte(`{"end":{"lines":`))
	lines := bytes.Count(body, []byte("\n"))
	data = fmt.Appendf(body, `{"end":{"lines":%d,"crc32c":"%08x"}}`+"\n", lines, crc32.Checksum(body, castagnoli))
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// testdata has a backup of each format, which must survive a restore and a backup unchanged,
// except for the marks that the restore adds. The first is from the release that had only one format.
// After you edit the backup of an unreleased format, -rewrite updates its checksum.
func TestFormats(t *testing.T) {
	if *transcript.Rewrite && fsm.Format > programs.LastRelease().LogFormat {
		rewriteTrailer(t, fmt.Sprintf("testdata/backup-%d.jsonl", fsm.Format))
	}
	restoreMarks := regexp.MustCompile(`,"restored":({}|"[^"]*")|,"from_backup":true`)
	for format := range fsm.Format {
		want, err := os.ReadFile(fmt.Sprintf("testdata/backup-%d.jsonl", format+1))
		if err != nil {
			t.Fatal(err)
		}
		s := mustOpen(t, Config{Dir: t.TempDir(), minFormat: 1}) // so that the backup is not upgraded
		waitForTerm(t, s)
		if err := s.Restore(t.Context(), bytes.NewReader(want)); err != nil {
			t.Fatal(err)
		}
		waitForTerm(t, s)
		var got bytes.Buffer
		if err := s.Backup(&got); err != nil {
			t.Fatal(err)
		}
		lines := func(backup string) []string {
			return strings.Split(restoreMarks.ReplaceAllString(backup, ""), "\n")
		}
		before, after := lines(string(want)), lines(got.String())
		for i := 1; i < len(before)-2; i++ { // without the header and the end
			if len(after) != len(before) || after[i] != before[i] {
				t.Fatalf("format %d, line %d of %d: %s\nwas %s", format+1, i+1, len(after), after[i], before[i])
			}
		}
	}
}
