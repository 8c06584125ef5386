package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/store"
)

const launchTimeout = 30 * time.Second

var errNoLaunch = errors.New("the new leader launched nothing")

// runNode runs one of several nodes until it is killed. It prints that it is ready when
// it has the tasks of the backup, which the first node restores; that it has joined when it
// knows that all nodes vote; and that it has acted when it has become the leader and recorded a
// decision.
func runNode(args []string) error {
	var config store.Config
	flags := flag.NewFlagSet("node", flag.ExitOnError)
	flags.StringVar(&config.Dir, "dir", "", "")
	flags.StringVar(&config.Bind, "bind", "", "")
	join := flags.String("join", "", "")
	backup := flags.String("restore", "", "")
	tasks := flags.Int("tasks", 0, "")
	if err := flags.Parse(args); err != nil {
		return err
	}
	config.Name = fmt.Sprint("sim-", os.Getpid())
	if *join != "" {
		config.Join = []string{*join}
	}
	s, err := store.Open(config)
	if err != nil {
		return err
	}
	if *backup != "" {
		if err := restore(s, *backup); err != nil {
			return err
		}
	}
	if err := waitForTasks(s, *tasks); err != nil {
		return err
	}
	fmt.Println("ready")
	if *join != "" {
		waitForVoters(s)
		fmt.Println("joined")
	}
	for {
		err := placeFirstTask(s)
		if errors.Is(err, errNoLaunch) {
			return err
		}
		if err != nil { // it may be elected again
			fmt.Fprintln(os.Stderr, "scalebench node:", err)
		}
	}
}

func restore(s *store.Store, backup string) error {
	<-s.Leading()
	f, err := os.Open(backup)
	if err != nil {
		return err
	}
	return errors.Join(s.Restore(background, f), f.Close())
}

// waitForTasks waits until the store has this many tasks.
func waitForTasks(s *store.Store, tasks int) error {
	for cursor := uint64(0); ; {
		count := 0
		now := s.View(func(state *fsm.State) { count = len(state.Tasks) })
		if count >= tasks {
			return nil
		}
		applied, err := s.Follow(background, max(cursor, now))
		if err != nil && !errors.Is(err, store.ErrTooOld) {
			return err
		}
		if len(applied) > 0 {
			cursor = applied[len(applied)-1].Cursor
		}
	}
}

// waitForVoters waits until this node knows that all nodes vote. If the leader is killed earlier,
// the others cannot elect a new one.
func waitForVoters(s *store.Store) {
	for {
		voters := slices.DeleteFunc(s.Peers(background), func(p store.Peer) bool { return !p.Voter })
		if len(voters) == nodeCount {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// placeFirstTask waits until the node leads and then places the only task of a new job.
func placeFirstTask(node *store.Store) error {
	s := &scheduler{cluster: newCluster(1, time.Now()), now: time.Now()}
	if err := s.lead(node); err != nil {
		return err
	}
	created := jobs(options{agents: 1, jobs: 1, tasks: 1})
	created[0].Created.Job.Name = fmt.Sprint("after-", s.now.UnixNano())
	if _, err := s.record(created); err != nil {
		return err
	}
	offers, _ := s.dueEvents(s.now)
	node.View(func(*fsm.State) { s.leader.Offer(s.now, offers[0]) })
	var d leader.Decision
	for deadline := time.Now().Add(launchTimeout); len(d.Launches) == 0; {
		if time.Now().After(deadline) || d.Wake.After(deadline) {
			return errNoLaunch
		}
		time.Sleep(time.Until(d.Wake)) // a new leader first waits for missed status updates
		s.now = time.Now()
		node.View(func(*fsm.State) { d = s.leader.Decide(s.now) })
		if _, err := s.record(d.Events); err != nil {
			return err
		}
	}
	if err := s.term.Confirm(background); err != nil {
		return err
	}
	fmt.Println("acted")
	<-s.term.Done()
	return nil
}
