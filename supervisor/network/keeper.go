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
	Ports        map[int]int // maps host TCP ports to ports in the namespace
	PrivateUsers bool
	Inside       func() []int // returns PIDs inside the isolation of live runs
	Log          func(format string, args ...any)
}

// Keeper keeps pasta running.
type Keeper struct {
	Config
	listener net.Listener
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	pasta    *pasta // nil if not running; owned by serve
}

// Keep starts a Keeper, which adopts any pasta process left by an earlier one.
func Keep(ctx context.Context, c Config) (*Keeper, error) {
	listener, err := container.ListenForRuns(string(c.Dir))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	k := &Keeper{Config: c, listener: listener, cancel: cancel}
	requests := make(chan net.Conn)
	k.wg.Go(func() { k.accept(ctx, requests) })
	k.wg.Go(func() { k.serve(ctx, requests) })
	return k, nil
}

// Close stops the Keeper but leaves pasta running. It may be called on a nil or closed Keeper.
func (k *Keeper) Close() {
	if k != nil {
		k.cancel()
		k.listener.Close()
		k.wg.Wait()
	}
}

func (k *Keeper) accept(ctx context.Context, requests chan<- net.Conn) {
	for ctx.Err() == nil {
		out := requests
		var retry <-chan time.Time
		c, err := k.listener.Accept()
		if err != nil { // closed, or temporarily out of file descriptors
			out = nil
			retry = time.After(time.Second)
		}
		select {
		case out <- c:
		case <-retry:
		case <-ctx.Done():
			if c != nil {
				c.Close()
			}
		}
	}
}

// The delay before restarting pasta doubles while it keeps exiting early.
const minRestartDelay, maxRestartDelay = 20 * time.Millisecond, 5 * time.Second

func (k *Keeper) serve(ctx context.Context, requests <-chan net.Conn) {
	if p := loadPasta(k.Dir); p != nil {
		k.watch(ctx, p)
	}
	retry := time.NewTimer(0)
	defer retry.Stop()
	delay := minRestartDelay
	var lastFailure time.Time
	logged := ""
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-k.pasta.done():
			err = errors.New("pasta exited")
			k.pasta = nil
			logged = ""
		case <-retry.C:
			err = k.connect(ctx)
		case c := <-requests:
			err = k.connect(ctx)
			if ctx.Err() == nil { // otherwise the run retries with the next supervisor
				respond(c, err)
			}
			c.Close()
		}
		if err == nil || ctx.Err() != nil || len(k.Inside()) == 0 {
			continue
		}
		delay = min(2*delay, maxRestartDelay)
		if time.Since(lastFailure) > 2*maxRestartDelay {
			delay = minRestartDelay
		}
		lastFailure = time.Now()
		retry.Reset(delay)
		if err.Error() != logged {
			logged = err.Error()
			k.Log("the task's network is down; restarting it: %v", err)
		}
	}
}

func respond(c net.Conn, err error) {
	line := ""
	if err != nil {
		line = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	fmt.Fprintln(c, line) // fails if the run has been killed
}

// connect ensures that pasta serves the namespace of the live runs, if any.
func (k *Keeper) connect(ctx context.Context) error {
	var errs []error
	for _, pid := range k.Inside() {
		namespace, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", pid))
		if err != nil { // the process is exiting
			errs = append(errs, err)
			continue
		}
		// pasta holds its namespace open, so the number cannot be reused.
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
