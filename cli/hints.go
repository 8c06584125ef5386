package cli

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/taskdir"
)

// addHint adds advice to the errors that many commands share. err may be nil.
func addHint(cmd *cobra.Command, err error) error {
	if notFound, ok := errors.AsType[*taskdir.NotFoundError](err); ok && mayNameJob(notFound) {
		query := text.ShellQuote(notFound.Query)
		if jobCmd, rest, _ := cmd.Root().Find([]string{"job", cmd.Name()}); len(rest) == 0 && cmd.Parent() == cmd.Root() {
			return fmt.Errorf(`%w; for a job on a cluster, run "dewar job %s %s"`, err, jobCmd.Name(), query)
		}
		if strings.Count(query, "/") >= 2 {
			return fmt.Errorf(`%w; if this is a job key, "dewar job history %s" lists its tasks and their hosts`, err, query)
		}
	}
	if errors.Is(err, syscall.ECONNREFUSED) && errors.Is(err, client.ErrConnect) {
		return fmt.Errorf("%w\n%s", err, `no scheduler is running there; start a cluster on this host with "dewar local", or set DEWAR_SCHEDULER to the URL of yours`)
	}
	if header, ok := errors.AsType[tls.RecordHeaderError](err); errors.Is(err, http.ErrSchemeMismatch) || (ok && string(header.RecordHeader[:]) == "HTTP/") {
		return fmt.Errorf("%w\nthe server does not use TLS; if it is the scheduler, use http:// in its URL", err)
	}
	if client.IsNotFound(err) && strings.Contains(err.Error(), `"/v1/v1/`) {
		return fmt.Errorf("%w\nomit /v1 from the scheduler's URL", err)
	}
	return err
}

// mayNameJob reports whether a query that matches no task could be a job's key or name.
func mayNameJob(e *taskdir.NotFoundError) bool {
	return e.Query != "" && !e.Ambiguous && !strings.HasPrefix(e.Query, "/") && (len(e.Candidates) == 0 || strings.Contains(e.Query, "/"))
}
