package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// Config describes the network of one task.
type Config struct {
	Dir          task.Dir
	TaskID       string
	Ports        map[int]int // TCP ports inside, by those of the machine
	PrivateUsers bool
	Inside       func() []int // returns processes of live runs, inside their isolation
	Log          func(format string, args ...any)
}

// Keeper keeps pasta running.
type Keeper struct {
	Config
	listener net.Listener
	cancel   context.CancelFunc
	running  sync.WaitGroup
	pasta    *pasta // nil: none runs; it belongs to serve
}

// Keep starts a Keeper, which takes over the pasta of an earlier one.
func Keep(ctx context.Context, c Config) (*Keeper, error) {
	listener, err := container.ListenForRuns(string(c.Dir))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	k := &Keeper{Config: c, listener: listener, cancel: cancel}
	requests := make(chan net.Conn)
	k.running.Go(func() { k.accept(ctx, requests) })
	k.running.Go(func() { k.serve(ctx, requests) })
	return k, nil
}

// Close ends the Keeper, which may be nil or closed. pasta goes on.
func (k *Keeper) Close() {
	if k != nil {
		k.cancel()
		k.listener.Close()
		k.running.Wait()
	}
}

func (k *Keeper) accept(ctx context.Context, requests chan<- net.Conn) {
	for ctx.Err() == nil {
		to, retry := requests, (<-chan time.Time)(nil)
		c, err := k.listener.Accept()
		if err != nil { // it is closed, or there are no descriptors for the moment
			to, retry = nil, time.After(time.Second)
		}
		select {
		case to <- c:
		case <-retry:
		case <-ctx.Done():
			if c != nil {
				c.Close()
			}
		}
	}
}

// The pause before pasta is started again doubles while it keeps ending soon.
const shortestPause, longestPause = 20 * time.Millisecond, 5 * time.Second

func (k *Keeper) serve(ctx context.Context, requests <-chan net.Conn) {
	if p := recorded(k.Dir); p != nil {
		k.watch(ctx, p)
	}
	retry := time.NewTimer(0)
	defer retry.Stop()
	pause, failed, logged := shortestPause, time.Time{}, ""
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-k.pasta.done():
			err, k.pasta, logged = errors.New("pasta has ended"), nil, ""
		case <-retry.C:
			err = k.connect(ctx)
		case c := <-requests:
			if err = k.connect(ctx); ctx.Err() == nil { // otherwise the run asks the next supervisor
				answer(c, err)
			}
			c.Close()
		}
		if err == nil || ctx.Err() != nil || len(k.Inside()) == 0 {
			continue
		}
		if pause = min(2*pause, longestPause); time.Since(failed) > 2*longestPause {
			pause = shortestPause
		}
		failed = time.Now()
		retry.Reset(pause)
		if err.Error() != logged {
			logged = err.Error()
			k.Log("the task's network is down, and is started again: %v", err)
		}
	}
}

func answer(c net.Conn, err error) {
	line := ""
	if err != nil {
		line = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	fmt.Fprintln(c, line) // this fails if the run was killed meanwhile
}

// connect makes sure that pasta serves the namespace of the live runs, if there are any.
func (k *Keeper) connect(ctx context.Context) error {
	var errs []error
	for _, pid := range k.Inside() {
		namespace, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", pid))
		if err != nil { // it is ending
			errs = append(errs, err)
			continue
		}
		// pasta keeps its namespace, so no other has the same number.
		if k.pasta != nil && k.pasta.Namespace == namespace && k.pasta.alive() {
			return nil
		}
		if err := Kill(ctx, k.Dir); err != nil {
			return err
		}
		k.pasta = nil
		if err = k.start(ctx, pid, namespace); err == nil {
			return nil
		}
		errs = []error{err}
	}
	return errors.Join(errs...)
}
