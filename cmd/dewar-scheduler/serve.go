package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/dewarhq/dewar/scheduler"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/aurora"
	"github.com/dewarhq/dewar/scheduler/pages"
	"github.com/dewarhq/dewar/scheduler/store"
)

// serve runs a node until ctx is done or a part of it fails. It first logs the
// warnings in odd.
func serve(ctx context.Context, s *settings, odd []string) (err error) {
	api.RaiseMaxProcs()
	say := newLogf()
	for _, o := range odd {
		say("%s", o)
	}
	s.store.Log, s.api.Log, s.announcer.Log = say, say, say
	if s.api.Store, err = store.Open(s.store); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.api.Store.Close()) }()
	loop, err := scheduler.New(scheduler.Config{Store: s.api.Store, Master: s.master, Place: s.placing(), Coordinators: s.coordinators, Leads: s.announcer.Lead, Log: say, Crash: crash()})
	if err != nil {
		return err
	}
	s.api.Leader = api.Leader{Session: loop.Session, Vetoes: loop.Vetoes, Held: loop.Held, Offers: loop.Offers}
	site, err := pages.New(ctx, pages.Config{Store: s.api.Store, Cluster: s.api.Cluster, URL: s.store.URL, Cert: s.cert, Session: loop.Session, Free: loop.Free, Logs: s.logs()})
	if err != nil {
		return err
	}
	s.api.Pages = aurora.New(s.api, site.Serve).Serve
	server, err := api.Listen(s.api)
	if err != nil {
		return err
	}
	say("the API is at %s", server.URL())
	if _, err := daemon.SdNotify(true, daemon.SdNotifyReady); err != nil {
		return fmt.Errorf("tell systemd that we are ready: %w", err)
	}
	return together(ctx, loop.Run, server.Serve)
}

// together runs all functions until one returns, then cancels the others and waits for
// them.
func together(ctx context.Context, all ...func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error)
	for _, run := range all {
		go func() { ended <- run(ctx) }()
	}
	var errs []error
	for range all {
		errs = append(errs, <-ended)
		cancel()
	}
	return errors.Join(errs...)
}

// newLogf returns a function that logs lines, without the time if systemd's journal
// adds it.
func newLogf() func(format string, args ...any) {
	flags := log.LstdFlags | log.Lmsgprefix
	if os.Getenv("JOURNAL_STREAM") != "" {
		flags = 0
	}
	return log.New(os.Stderr, "dewar-scheduler: ", flags).Printf
}
