package jobutil

import (
	"cmp"
	"net/url"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

const defaultScheduler = "http://127.0.0.1:8081"

// Connection holds the settings for reaching a scheduler. A field that is empty falls back to
// the environment.
type Connection struct {
	IO     *cmdio.IOStreams // stderr receives the client's notices
	Getenv func(string) string

	URLs      string // comma-separated
	TokenFile string
	CAFile    string
}

// ClientFunc returns a client for the scheduler. Commands call it after flags are parsed.
type ClientFunc func() (*client.Client, error)

// NewGroup makes cmd a command group whose subcommands share the connection flags, and returns
// the function that creates their client.
func NewGroup(cmd *cobra.Command, streams *cmdio.IOStreams, getenv func(string) string) ClientFunc {
	conn := &Connection{IO: streams, Getenv: getenv}
	flags := cmdutil.RequireSubcommand(cmd).PersistentFlags()
	flags.StringVar(&conn.URLs, "scheduler", "", "scheduler `URL`, or a comma-separated list of node URLs (environment: DEWAR_SCHEDULER; default: "+defaultScheduler+")")
	flags.StringVar(&conn.TokenFile, "token-file", "", "read the API token from `FILE` (environment: DEWAR_TOKEN_FILE, or DEWAR_TOKEN for the token itself)")
	flags.StringVar(&conn.CAFile, "ca-file", "", "trust the CA certificates in `FILE` instead of the system CAs (environment: DEWAR_CA_FILE)")
	return conn.Client
}

// Client returns a client for the scheduler. It does not connect yet.
func (conn *Connection) Client() (*client.Client, error) {
	c := &client.Client{
		URLs:   strings.Split(cmp.Or(conn.URLs, conn.Getenv("DEWAR_SCHEDULER"), defaultScheduler), ","),
		CAFile: cmp.Or(conn.CAFile, conn.Getenv("DEWAR_CA_FILE")),
		Token:  strings.TrimSpace(conn.Getenv("DEWAR_TOKEN")),
		Note:   conn.IO.Logf,
		Dial:   conn.IO.Dial,
	}
	for _, address := range c.URLs {
		if u, err := url.Parse(address); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, UsageErrorf("invalid scheduler address %s: expected http://HOST:PORT or https://HOST:PORT", task.Quote(text.RedactURL(address)))
		}
	}
	if path := cmp.Or(conn.TokenFile, conn.Getenv("DEWAR_TOKEN_FILE")); path != "" {
		token, err := safefile.ReadText(path)
		if err != nil {
			return nil, UsageErrorf("read token file: %w", err)
		}
		c.Token = strings.TrimSpace(token)
		if c.Token == "" { // not an error: the scheduler may accept requests without a token
			conn.IO.Logf("warning: the token file %s is empty", path)
		}
	}
	if current, err := user.Current(); err == nil {
		c.User = current.Username
	}
	return c, nil
}
