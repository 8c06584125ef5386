package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/program"
)

// logSettings configure the endpoint from which schedulers fetch logs.
type logSettings struct {
	listen string
	files  mtls.Files
}

func (s *logSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.listen, "logs-listen", "", "serve logs to schedulers on `ADDR`, usually :1339 (default: disabled)")
	f.StringVar(&s.files.Cert, "logs-cert", "", "read the TLS certificate for --logs-listen from `FILE`; the certificate should be valid for server use only")
	f.StringVar(&s.files.Key, "logs-key", "", "read the private key for --logs-cert from `FILE`")
	f.StringVar(&s.files.CAFile, "logs-ca-file", "", "verify schedulers with the CA certificates in `FILE`")
}

// serveDuring calls run, and concurrently serves the logs of a Mesos agent's tasks if
// --logs-listen is set. When either returns, the other is canceled. run receives the loader of
// the certificates, or nil.
func (s *logSettings) serveDuring(ctx context.Context, mesosRoot string, logger *slog.Logger, run func(context.Context, *mtls.Loader) error) error {
	if s.listen == "" {
		return run(ctx, nil)
	}
	if s.files.Cert == "" || s.files.Key == "" || s.files.CAFile == "" {
		return program.UsageError(errors.New("--logs-listen requires --logs-cert, --logs-key and --logs-ca-file"))
	}
	certificates := remote.NewLoader(s.files, logging.NewCertificateLog(logger))
	l, err := remote.Listen(s.listen, certificates)
	if err != nil {
		return fmt.Errorf("serve logs: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		defer cancel()
		done <- remote.Serve(ctx, l, mesosRoot, logging.NewErrorLog(logger))
	}()
	err = run(ctx, certificates)
	cancel()
	return errors.Join(err, <-done)
}
