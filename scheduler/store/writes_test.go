package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// slowDisk delays the writes of a node. As in a database, each waits for the previous ones.
type slowDisk struct {
	delay atomic.Int64 // of each write, as a time.Duration
	lock  waitLock     // the test locks it to hang the disk
}

func newSlowDisk(c *Config) *slowDisk {
	d := &slowDisk{lock: newWaitLock()}
	c.BeforeWrite = func() {
		d.lock.Lock()
		defer d.lock.Unlock()
		time.Sleep(time.Duration(d.delay.Load()))
	}
	return d
}

// hang blocks writes until resume is called.
func (d *slowDisk) hang() (resume func()) {
	d.lock.Lock()
	return sync.OnceFunc(d.lock.Unlock)
}

func TestHungLeaderStepsDown(t *testing.T) {
	for _, multiplier := range []int{1, 3} {
		t.Run(fmt.Sprint("multiplier=", multiplier), func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.configs(3)
				for i := range c {
					c[i].RaftMultiplier = multiplier
				}
				disk := newSlowDisk(&c[0])
				nodes, term := v.openCluster(c)
				old := nodes[0]
				time.Sleep(time.Minute)
				resume := disk.hang()
				defer resume()
				start := time.Now()
				_, err := term.Propose(t.Context(), newEvent("a"))
				if want := 10 * time.Duration(multiplier) * time.Second; !errors.Is(err, ErrUncertain) || time.Since(start) != want {
					t.Errorf("Propose = %v after %v, want ErrUncertain after %v", err, time.Since(start), want)
				}
				<-term.Done()
				if _, err := old.Propose(t.Context(), newEvent("b")); !errors.Is(err, ErrNotLeading) {
					t.Errorf("the next Propose = %v, want ErrNotLeading", err)
				}
				time.Sleep(old.FailoverTime())
				next := nodes[1]
				if !next.HasTerm() {
					next = nodes[2]
				}
				mustPropose(t, next, newEvent("c"))
				if leader, _ := old.Leader(); leader.ID == old.node.ID {
					t.Errorf("old leader: Leader() = %q, want it not to name itself", leader.ID)
				}
				if old.Age() == 0 {
					t.Error("old leader: Age() = 0, want its state to count as stale")
				}
				if err := old.StallError(); !errors.Is(err, errDiskHangs) {
					t.Errorf("old leader: StallError() = %v, want %v", err, errDiskHangs)
				}
				if p := next.Peers(t.Context())[0]; p.Stall == "" {
					t.Errorf("the new leader sees %+v, want a stalled peer", p)
				}
				resume()
				waitFor(t, "the old leader to follow", func() bool { return eventCount(old) == 1 && old.StallError() == nil })
				mustClose(t, next)
				waitFor(t, "a quorum with the old leader", func() bool { return old.HasTerm() || nodes[1].HasTerm() || nodes[2].HasTerm() })
			})
		})
	}
}

// However soon after the timeout the disk returns, some node leads again.
func TestDiskReturnsDuringStepDown(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	for _, extra := range []time.Duration{0, time.Millisecond, 300 * time.Millisecond, time.Second} {
		t.Run(fmt.Sprint("after ", extra), func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.configs(3)
				disk := newSlowDisk(&c[0])
				nodes, term := v.openCluster(c)
				time.Sleep(time.Minute)
				time.AfterFunc(10*time.Second+extra, disk.hang())
				_, _ = term.Propose(t.Context(), newEvent("a")) // either result is right
				time.Sleep(time.Minute)
				mustPropose(t, waitForCluster(t, nodes...), newEvent("b"))
			})
		})
	}
}

// Neither a sole node nor a follower changes the leader.
func TestHangWithoutElection(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.configs(size)
				disk := newSlowDisk(&c[size-1])
				nodes, term := v.openCluster(c)
				hung := nodes[size-1]
				time.Sleep(time.Minute)
				resume := disk.hang()
				defer resume()
				done := make(chan error, 1)
				go func() {
					_, err := term.Propose(t.Context(), newEvent("a"))
					done <- err
				}()
				time.Sleep(time.Minute)
				if hung.StallError() == nil {
					t.Error("StallError() = nil, want an error")
				}
				if size > 1 && hung.Age() < 50*time.Second {
					t.Errorf("Age() = %v, want at least 50s", hung.Age())
				}
				resume()
				if err := <-done; err != nil {
					t.Error(err)
				}
				waitFor(t, "the node to recover", func() bool { return eventCount(hung) == 1 && hung.StallError() == nil })
				proposeEvents(t, term, "b", 1)
			})
		})
	}
}

func TestSlowDiskCausesNoElection(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.configs(3)
		c[0].chunkSize = 1 << 10
		disk := newSlowDisk(&c[0])
		nodes, term := v.openCluster(c)
		leader := nodes[0]
		raftTerm := leader.raft.CurrentTerm()
		proposeEvents(t, term, "a", 200)
		disk.delay.Store(int64(8 * time.Second))
		var wg sync.WaitGroup
		wg.Go(func() { // the log is truncated while proposals wait
			if err := leader.Snapshot(); err != nil {
				t.Error(err)
			}
		})
		for i := range 20 {
			wg.Go(func() {
				if _, err := term.Propose(t.Context(), newEvent(fmt.Sprint("b", i))); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(time.Second)
		}
		wg.Wait()
		var backup bytes.Buffer
		start := time.Now()
		if err := errors.Join(leader.Backup(&backup), leader.Restore(t.Context(), &backup)); err != nil || time.Since(start) < time.Minute {
			t.Fatalf("Restore = %v after %v, want a long restore", err, time.Since(start))
		}
		proposeEvents(t, waitForTerm(t, leader), "c", 1)
		if now := leader.raft.CurrentTerm(); now != raftTerm {
			t.Errorf("raft's term has changed from %d to %d", raftTerm, now)
		}
	})
}

func TestInodesCountAsSpace(t *testing.T) {
	needs.Time(t)
	dir, ok := smallDisk(t, 100)
	if !ok {
		return
	}
	limit := func(dir string, inodes int) {
		t.Helper()
		if err := syscall.Mount("small", dir, "tmpfs", 0, fmt.Sprint("size=100m,nr_inodes=", inodes)); err != nil {
			t.Fatal(err)
		}
	}
	limit(dir, 0) // like btrfs, it reports no total
	s := mustOpen(t, Config{Dir: dir})
	proposeEvents(t, waitForTerm(t, s), "a", 1)
	mustClose(t, s)
	if err := syscall.Unmount(dir, 0); err != nil {
		t.Fatal(err)
	}

	limit(dir, 50)
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	s = mustOpen(t, Config{Dir: dir})
	waitForTerm(t, s)
	filler := filepath.Join(dir, "filler")
	for i := 0; os.MkdirAll(filepath.Join(filler, fmt.Sprint(i)), 0o700) == nil; i++ {
	}
	if _, err := s.Propose(t.Context(), newEvent("b")); !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), "inodes") {
		t.Errorf("Propose = %v, want ErrFull because of inodes", err)
	}
	if len(successors(s.Peers(t.Context()), reservedBytes)) != 0 {
		t.Error("a node without inodes qualifies as a successor")
	}
	if err := os.RemoveAll(filler); err != nil {
		t.Fatal(err)
	}
	mustPropose(t, s, newEvent("c"))
}
