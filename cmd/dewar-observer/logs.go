package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
)

// logSettings say how schedulers fetch logs for their pages.
type logSettings struct {
	listen string
	files  mtls.Files
}

func (s *logSettings) flags(f *pflag.FlagSet) {
	f.StringVar(&s.listen, "logs-listen", "", "`HOST:PORT` at which schedulers fetch logs for their pages, usually :1339 (default: none)")
	f.StringVar(&s.files.Cert, "logs-cert", "", "`file` with this machine's certificate for that, which is only for a server")
	f.StringVar(&s.files.Key, "logs-key", "", "`file` with its key")
	f.StringVar(&s.files.Authority, "logs-authority", "", "`file` with the certificate that has signed those of the schedulers")
}

// beside serves the logs of a Mesos agent's tasks, if that is wanted, until it or run ends.
func (s *logSettings) beside(ctx context.Context, mesos string, run func(context.Context) error) error {
	if s.listen == "" {
		return run(ctx)
	}
	if s.files.Cert == "" || s.files.Key == "" || s.files.Authority == "" {
		return misuse(errors.New("--logs-listen needs --logs-cert, --logs-key and --logs-authority"))
	}
	l, err := remote.Listen(s.listen, s.files)
	if err != nil {
		return fmt.Errorf("serve logs: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- remote.Serve(ctx, l, mesos, log.New(os.Stderr, "dewar-observer: ", 0))
	}()
	err = run(ctx)
	cancel()
	return errors.Join(err, <-ended)
}
