package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

type activateOptions struct {
	jobutil.Printer
	client jobutil.ClientFunc
	hosts  []string
}

func newActivateCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &activateOptions{Printer: jobutil.Printer{IO: streams}, client: newClient}
	cmd := &cobra.Command{
		Use:   "activate HOST...",
		Short: "Return drained hosts to service",
		Args:  cmdutil.MinArgs(1, "at least one HOST"),
		RunE: func(cmd *cobra.Command, hosts []string) error {
			opts.hosts = hosts
			return runActivate(cmd.Context(), opts)
		},
	}
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

func runActivate(ctx context.Context, opts *activateOptions) error {
	c, err := opts.client()
	if err != nil {
		return err
	}
	remaining, err := c.ActivateHosts(ctx, opts.hosts)
	if client.StatusCode(err) == http.StatusConflict && len(opts.hosts) > 1 { // the request was rejected as a whole
		var errs []error
		for _, host := range opts.hosts {
			errs = append(errs, runActivate(ctx, &activateOptions{Printer: opts.Printer, client: opts.client, hosts: []string{host}}))
		}
		return errors.Join(errs...)
	}
	if err != nil {
		return jobutil.WithExitCode(err)
	}
	var out strings.Builder
	for _, host := range opts.hosts {
		fmt.Fprintf(&out, "host %s is active\n", text.Printable(host))
	}
	if len(remaining) > 0 {
		fmt.Fprintf(&out, "\nremaining drains:\n%s", jobs.Drains(remaining, time.Now()))
	}
	return opts.Print(v1.Drains{Drains: remaining}, out.String())
}
