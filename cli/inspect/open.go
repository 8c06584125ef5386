package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/observer/access"
)

const defaultObserverPort = "1338"

type openOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder
	getenv func(string) string

	printOnly bool
	cluster   bool
}

// NewOpenCommand returns "dewar open".
func NewOpenCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, getenv func(string) string) *cobra.Command {
	opts := &openOptions{io: streams, finder: finder, getenv: getenv}
	cmd := &cobra.Command{
		Use:   "open [TASK|KEY]",
		Short: "Open the web UI in a browser",
		Long: `Open the web UI of dewar-observer, showing one task or all tasks that you can read.

With --cluster or a job KEY (ROLE/ENVIRONMENT/NAME[/INSTANCE]), open the scheduler's web
UI instead, using DEWAR_SCHEDULER and DEWAR_TOKEN_FILE like "dewar job".

Without a browser, the command prints the URL. Do not share it: its token carries your
permissions.

DEWAR_OBSERVER selects the observer: PORT or HOST:PORT on this host, or the full URL from
"dewar open --print" on another host. If it is set, a KEY without --cluster
shows that job's tasks in the observer.`,
		Example: `  dewar open web
  dewar open www/prod/web`,
		Args: cmdutil.RangeArgs(0, 1, "[TASK|KEY]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.run(cmd.Context(), cmdutil.OptionalArg(args, 0))
		},
	}
	cmd.Flags().BoolVar(&opts.printOnly, "print", false, "print the URL instead of opening it")
	cmd.Flags().BoolVar(&opts.cluster, "cluster", false, "open the scheduler's web UI")
	return cmd
}

func (o *openOptions) run(ctx context.Context, arg string) error {
	page, err := o.pageURL(ctx, arg)
	if err != nil {
		return err
	}
	if browser := cmdutil.FindBrowser(o.io, o.getenv); browser != "" && !o.printOnly {
		return cmdutil.OpenSecretURL(browser, page, o.getenv)
	}
	return o.io.Printf("%s\n", page)
}

// pageURL returns the page for a task or job key, or the home page if arg is empty.
func (o *openOptions) pageURL(ctx context.Context, arg string) (*url.URL, error) {
	isJobKey := strings.Contains(arg, "/") && !filepath.IsAbs(arg)
	if o.cluster || isJobKey && o.getenv("DEWAR_OBSERVER") == "" {
		return (&jobutil.Connection{IO: o.io, Getenv: o.getenv}).WebURL(ctx, arg)
	}
	page, isLocal, err := observerURL(o.getenv)
	if err != nil {
		return nil, err
	}
	switch {
	case arg == "":
		page.Path = "/"
	case isJobKey:
		if _, err := jobutil.ListPattern(arg); err != nil {
			return nil, err
		}
		page.Path = "/"
		page.RawQuery = url.Values{"search": {arg}}.Encode()
	case isLocal:
		v, err := o.finder.View(arg)
		if err != nil {
			return nil, err
		}
		page.Path = "/tasks/" + filepath.Base(string(v.Dir))
	default:
		page.Path = "/tasks/" + arg
	}
	return page, nil
}

// observerURL returns the observer's URL, including the user's token, and whether the observer
// runs on this host.
func observerURL(getenv func(string) string) (u *url.URL, isLocal bool, err error) {
	address := cmp.Or(getenv("DEWAR_OBSERVER"), defaultObserverPort)
	if strings.Contains(address, "://") {
		u, err := url.Parse(address)
		if err != nil || u.User == nil {
			return nil, false, cmdio.UsageError(errors.New(`DEWAR_OBSERVER contains no token; use the URL that "dewar open --print" prints on that host`))
		}
		return u, false, nil
	}
	if _, port, err := net.SplitHostPort(address); err == nil {
		address = port
	}
	port, err := strconv.ParseUint(address, 10, 16)
	if err != nil {
		return nil, false, cmdio.UsageError(fmt.Errorf("invalid DEWAR_OBSERVER %q: expected PORT, HOST:PORT or a URL", address))
	}
	u, err = access.RequestURL(int(port), getenv)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, fmt.Errorf(`dewar-observer is not running on port %d; start it with "systemctl start dewar-observer" or "dewar-observer &", `+
			`or set DEWAR_OBSERVER; for the web UI of a cluster, run "dewar open --cluster"`, port)
	}
	return u, true, err
}
