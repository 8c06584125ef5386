package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
)

// poller is a process that requests the list of jobs repeatedly, as users and their
// scripts do, and the API that answers.
type poller struct {
	requester *child
	stop      context.CancelFunc
	served    chan error
}

func startPoller(from *store.Store) (*poller, error) {
	svc, err := service.New(service.Config{Store: from})
	if err != nil {
		return nil, err
	}
	server, err := api.Listen(svc, api.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &poller{stop: stop, served: make(chan error, 1)}
	go func() { r.served <- server.Serve(ctx) }()
	r.requester, err = start("ask", server.URL())
	return r, err
}

// end ends the process and returns how long the responses took.
func (p *poller) end() (string, error) {
	err := errors.Join(p.requester.stdin.Close(), p.requester.wait("GET"))
	p.stop()
	return p.requester.stdout.Text(), errors.Join(err, p.requester.cmd.Wait(), <-p.served)
}

// pollJobs is that process. It sends requests until its standard input ends.
func pollJobs(url string) error {
	c := client.Client{URLs: []string{url}}
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		ended <- err
	}()
	var took []time.Duration
	for {
		start := time.Now()
		if err := c.Do(context.Background(), http.MethodGet, "/v1/jobs", nil, new(json.RawMessage)); err != nil {
			return err
		}
		took = append(took, time.Since(start))
		select {
		case err := <-ended:
			slices.Sort(took)
			at := func(percentile int) time.Duration {
				return took[len(took)*percentile/100].Round(100 * time.Microsecond)
			}
			fmt.Printf("GET /v1/jobs meanwhile, %d times: half within %v, 99 of 100 within %v\n", len(took), at(50), at(99))
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}
