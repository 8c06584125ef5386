package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

func (a *app) clusterCommand() *cobra.Command {
	return a.group("cluster", "Manage a scheduler: its nodes, agents, events, backups and tokens", "", func(f *schedulerFlags) []*cobra.Command {
		peers := verbsOnly(&cobra.Command{Use: "peers", Short: "Add and remove the scheduler's nodes"})
		peers.AddCommand(
			a.peerCommand(f, "add ADDRESS", "Add a node that was started with --join and listens for other nodes at HOST:PORT", "POST", func(arg string) (string, any) {
				return "/v1/cluster/peers", v1.Peer{Address: arg}
			}),
			a.peerCommand(f, "remove NODE", "Remove a node permanently", "DELETE", func(arg string) (string, any) {
				return "/v1/cluster/peers/" + url.PathEscape(arg), nil
			}),
			clusterList(a, f, "status", "Show the state of the nodes", "/v1/cluster", jobs.Cluster),
		)
		return []*cobra.Command{
			clusterList(a, f, "status", "Show the state of the scheduler's nodes", "/v1/cluster", jobs.Cluster),
			clusterList(a, f, "agents", "List the machines that have, or had, tasks", "/v1/agents", func(l *v1.Agents) string { return jobs.Agents(l.Agents, time.Now()) }),
			clusterList(a, f, "offers", "List the resources that are offered right now", "/v1/offers", func(l *v1.Offers) string { return jobs.Offers(l.Offers) }),
			a.drainCommand(f), a.activateCommand(f), a.eventsCommand(f), peers, a.backupCommand(f), a.restoreCommand(f), a.tokenCommand(),
		}
	})
}

// clusterList returns a command that prints the response to one request.
func clusterList[T any](a *app, f *schedulerFlags, use, short, path string, text func(*T) string) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use: use, Short: short, Args: between(0, 0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := a.client(f)
			if err != nil {
				return err
			}
			var answer T
			if err := s.Do(c.Context(), "GET", path, nil, &answer); err != nil {
				return answered(err)
			}
			if asJSON {
				return a.json(answer)
			}
			return a.print("%s", text(&answer))
		},
	}
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) peerCommand(f *schedulerFlags, use, short, method string, request func(string) (string, any)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: between(1, 1, "one argument"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.client(f)
			if err != nil {
				return err
			}
			var answer v1.Cluster
			path, body := request(args[0])
			if err := s.Do(c.Context(), method, path, body, &answer); err != nil {
				return answered(err)
			}
			return a.print("%s", jobs.Cluster(&answer))
		},
	}
}

func (a *app) eventsCommand(f *schedulerFlags) *cobra.Command {
	var after string
	var asJSON bool
	c := &cobra.Command{
		Use:   "events [KEY]",
		Short: "Print events as they happen, until interrupted",
		Args:  between(0, 1, "at most one KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			pattern := ""
			if len(args) == 1 {
				j, err := parseJob(args[0])
				if err != nil {
					return err
				}
				pattern = j.pattern
			}
			s, err := a.client(f)
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, unix.SIGTERM)
			defer stop()
			err = s.Follow(ctx, after, pattern, func(e v1.Event) error {
				if asJSON {
					return a.json(e)
				}
				return a.print("%s\n", jobs.Event(&e))
			})
			if errors.Is(err, context.Canceled) {
				return nil
			}
			return answered(err)
		},
	}
	c.Flags().StringVar(&after, "after", "", "start after the event with this cursor; default: with the next event")
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) backupCommand(f *schedulerFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "backup [FILE]",
		Short: "Write the scheduler's whole state to a file, or to stdout, as JSON lines",
		Args:  between(0, 1, "at most one FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.client(f)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return answered(s.Backup(c.Context(), a.out))
			}
			if info, err := os.Stat(args[0]); err == nil && info.IsDir() {
				return misuse(fmt.Errorf("write the backup: %s is a directory", task.Quote(args[0])))
			}
			// Not safefile.Replace: a backup is streamed, and may be interrupted. Under a fixed
			// name the next one overwrites the leftover, where unique names would pile up.
			to, err := os.OpenFile(args[0]+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
			if err != nil {
				return misuse(fmt.Errorf("write the backup: %w", err))
			}
			err = answered(s.Backup(c.Context(), to))
			if err = errors.Join(err, to.Sync(), to.Close()); err == nil {
				err = os.Rename(to.Name(), args[0])
			}
			if err != nil {
				return errors.Join(err, os.Remove(to.Name()))
			}
			return nil
		},
	}
}

func (a *app) restoreCommand(f *schedulerFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the scheduler's whole state by that of a backup",
		Args:  between(1, 1, "a FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			from, err := os.Open(args[0])
			if err != nil {
				return misuse(fmt.Errorf("read the backup: %w", err))
			}
			defer from.Close()
			info, err := from.Stat()
			if err != nil || !info.Mode().IsRegular() {
				return misuse(fmt.Errorf("read the backup: %s is no file", task.Quote(args[0])))
			}
			s, err := a.client(f)
			if err != nil {
				return err
			}
			var answer v1.Cluster
			if err := s.Put(c.Context(), "/v1/cluster/backup", from, info.Size(), &answer); err != nil {
				return answered(err)
			}
			return a.print("%s", jobs.Cluster(&answer))
		},
	}
}

// madeToken is what `dewar cluster token --json` prints.
type madeToken struct {
	Token string `json:"token"`
	Line  string `json:"line"` // to be added to the scheduler's file of tokens
}

func (a *app) tokenCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "token NAME read|deploy|admin",
		Short: "Make a token, and the line for the scheduler's file of tokens",
		Args:  between(2, 2, "a NAME and a role: read, deploy or admin"),
		RunE: func(_ *cobra.Command, args []string) error {
			if !slices.Contains([]string{"read", "deploy", "admin"}, args[1]) {
				return misuse(fmt.Errorf("%s is no role: write read, deploy or admin", task.Quote(args[1])))
			}
			if args[0] == "" || strings.ContainsAny(args[0], " \t\r\n#") {
				return misuse(fmt.Errorf("%s cannot be the name of a token's owner: leave out spaces and #", task.Quote(args[0])))
			}
			token, line := client.NewToken(args[0], args[1])
			if asJSON {
				return a.json(madeToken{token, line})
			}
			a.note("for %s, to be used with --token-file or DEWAR_TOKEN: %s", args[0], token)
			a.note("for the scheduler's file of tokens:")
			return a.print("%s\n", line)
		},
	}
	jsonFlag(c, &asJSON)
	return c
}
