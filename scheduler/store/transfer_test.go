package store

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/support/needs"
)

// setFreeSpace fills or empties the file system of a node until this many bytes are free.
func setFreeSpace(t *testing.T, s *Store, free int64) {
	t.Helper()
	path := filepath.Join(s.files.dir, "ballast")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	size := info.Size() + s.Disk().Free - free
	if err := errors.Join(f.Truncate(size), syscall.Fallocate(int(f.Fd()), 0, 0, size)); err != nil {
		t.Fatal(err)
	}
}

// openOnSmallDisks starts three nodes, each on its own file system. The first one is the leader.
// If ok is false, the test has run in a child process.
func openOnSmallDisks(t *testing.T, openFollower func(testing.TB, Config) *Store) (nodes []*Store, term *Term, ok bool) {
	t.Helper()
	needs.Time(t)
	t.Parallel()
	if _, ok := smallDisk(t, 1); !ok {
		return nil, nil, false
	}
	for i, c := range threeNodeConfigs(t) {
		c.Dir, _ = smallDisk(t, 40)
		if i == 0 {
			nodes = append(nodes, openStable(t, c))
		} else {
			nodes = append(nodes, openFollower(t, c))
		}
	}
	term = waitForTerm(t, nodes[0])
	for _, s := range nodes {
		waitFor(t, "three voters", func() bool { return s.servers().voterCount() == 3 })
	}
	return nodes, term, true
}

// requireStable fails if a Term ends within several checks of the disk.
func requireStable(t *testing.T, term *Term) {
	t.Helper()
	select {
	case <-term.Done():
		t.Fatal("the leader changed")
	case <-time.After(3 * diskPollInterval):
	}
}

func TestIdleLeaderShortOfDiskYields(t *testing.T) {
	nodes, term, ok := openOnSmallDisks(t, openStable)
	if !ok {
		return
	}
	for _, s := range slices.Backward(nodes) {
		setFreeSpace(t, s, 8<<20)
	}
	requireStable(t, term) // no node has space
	for _, p := range nodes[1].Peers(t.Context()) {
		if err := p.Disk.Err(); err == nil || err.Error() != "disk is almost full (8 MB free, 16 MB required)" {
			t.Errorf("disk of %s: %v", p.ID, err)
		}
	}

	setFreeSpace(t, nodes[2], 30<<20)
	next := waitForTerm(t, nodes[2])
	if err := term.Confirm(t.Context()); !errors.Is(err, ErrNotLeading) {
		t.Errorf("Confirm of the old leader: %v", err)
	}
	if _, err := next.Propose(t.Context(), newEvent("x")); err != nil {
		t.Error(err)
	}

	setFreeSpace(t, nodes[0], 30<<20)
	if err := nodes[0].Disk().Err(); err != nil {
		t.Error(err)
	}
	requireStable(t, next) // the old leader does not take over again
}

// The leader has more than the reserve, but not enough for its events.
func TestLeaderYieldsAfterRejection(t *testing.T) {
	nodes, term, ok := openOnSmallDisks(t, openStable)
	if !ok {
		return
	}
	setFreeSpace(t, nodes[1], 18<<20)
	setFreeSpace(t, nodes[0], 17<<20)
	large := newEvent(strings.Repeat("x", 400_000))
	if _, err := term.Propose(t.Context(), large); !errors.Is(err, ErrFull) || nodes[0].Disk().Err() == nil {
		t.Fatalf("Propose: %v; disk: %+v", err, nodes[0].Disk())
	}
	if _, err := waitForTerm(t, nodes[2]).Propose(t.Context(), large); err != nil {
		t.Error(err)
	}
}

func TestNodeShortOfDiskLosesElection(t *testing.T) {
	nodes, _, ok := openOnSmallDisks(t, openPatientFollower)
	if !ok {
		return
	}
	setFreeSpace(t, nodes[1], 8<<20)
	for _, s := range nodes {
		waitFor(t, "equal logs", func() bool { return s.raft.LastIndex() == nodes[0].raft.LastIndex() })
	}
	setElectionTimeout(t, baseElectionTimeout, nodes[1:]...)
	// The node with space campaigns first, and is denied because the other still has a leader.
	// That leaves the next turn to the node without space.
	if err := nodes[2].reloadConfig(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout = baseElectionTimeout * 6 / 10 }); err != nil {
		t.Fatal(err)
	}
	elected := make(chan raft.Observation, 1)
	nodes[1].raft.RegisterObserver(raft.NewObserver(elected, false, func(o *raft.Observation) bool { return o.Data == raft.Leader }))
	if err := nodes[0].raft.Shutdown().Error(); err != nil { // without a transfer
		t.Fatal(err)
	}
	waitForTerm(t, nodes[2])
	if len(elected) > 0 {
		t.Error("the node with too little disk space was elected")
	}
}

func TestAllShortOfDiskElectLeader(t *testing.T) {
	nodes, _, ok := openOnSmallDisks(t, openPatientFollower)
	if !ok {
		return
	}
	for _, s := range slices.Backward(nodes) {
		setFreeSpace(t, s, 8<<20)
	}
	setElectionTimeout(t, baseElectionTimeout, nodes[1:]...)
	if err := nodes[0].raft.Shutdown().Error(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "a new leader", func() bool { return len(nodes[1].Leading())+len(nodes[2].Leading()) > 0 })
}

// A node that has space but is still catching up is not tried, so writes are not interrupted.
func TestNoTransferToLaggingNode(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openBehindLink()
		link.maxBytes.Store(50_000) // enough for heartbeats and status requests, but for no entry
		proposeLarge(t, leader, 1, 200_000)
		isCurrent := func() bool {
			return slices.ContainsFunc(leader.currentVoters(t.Context()), func(p Peer) bool { return p.ID == follower.node.ID })
		}
		waitFor(t, "the node to be reachable, but no successor", func() bool {
			_, reachable := lagOf(t, leader, follower)
			return reachable && !isCurrent()
		})
		link.maxBytes.Store(0)
		waitFor(t, "the node to be a successor again", isCurrent)
	})
}

func TestSuccessors(t *testing.T) {
	peer := func(id string, freeMB int64, lag uint64) Peer {
		return Peer{Node: Node{ID: id}, Voter: true, Lag: lag, Disk: &Disk{Free: freeMB << 20, Required: reservedBytes}}
	}
	peers := []Peer{
		peer("short", 8, 0), peer("at the limit", 16, 0), peer("behind", 900, 7), peer("current", 20, 0),
	}
	var got []string
	for _, p := range successors(peers, reservedBytes) {
		got = append(got, p.ID)
	}
	if want := []string{"current", "behind"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
