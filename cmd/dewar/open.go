package main

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"io/fs"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/observer/access"
)

func (a *app) openCommand() *cobra.Command {
	var only, cluster bool
	c := &cobra.Command{
		Use:   "open [TASK|KEY]",
		Short: "Show the tasks of this machine, or the jobs of a cluster, in a browser",
		Long: `Open shows the pages of dewar-observer in a browser: all tasks that you may read, or one.
With --cluster or a KEY (ROLE/ENVIRONMENT/NAME[/INSTANCE]) it shows those of the scheduler,
which it finds as dewar job does, by DEWAR_SCHEDULER and DEWAR_TOKEN_FILE.
Where there is no browser it prints the address. That contains a token, with which
others see what you see: do not pass it on.

DEWAR_OBSERVER is the address of the observer: PORT or HOST:PORT of this machine, or a
whole address with a token, as dewar open --print has printed it on another one. If it is
set, a KEY without --cluster shows the tasks of that job there.`,
		Args: between(0, 1, "[TASK|KEY]"),
		RunE: func(c *cobra.Command, args []string) error {
			at, err := a.pageAddress(strings.Join(args, ""), cluster)
			if err != nil {
				return err
			}
			if opener := a.opener(); opener != "" && !only {
				return a.openWithToken(opener, at)
			}
			return a.print("%s\n", at)
		},
	}
	c.Flags().BoolVar(&only, "print", false, "only print the address")
	c.Flags().BoolVar(&cluster, "cluster", false, "show the pages of the scheduler")
	return c
}

// pageAddress returns the address of the page for a TASK or a KEY, or for "" of the first one.
func (a *app) pageAddress(arg string, cluster bool) (*url.URL, error) {
	if cluster || strings.Contains(arg, "/") && !filepath.IsAbs(arg) && a.env("DEWAR_OBSERVER") == "" {
		return a.schedulerPage(arg)
	}
	at, here, err := observerAddress(a.env)
	if err != nil {
		return nil, err
	}
	if at.Path = "/"; arg == "" {
		return at, nil
	}
	return at, a.pageOf(arg, here, at)
}

// pageOf completes the address of an observer to that of the page of a task or a job. here says that
// it is an observer of this machine.
func (a *app) pageOf(arg string, here bool, at *url.URL) error {
	if strings.Contains(arg, "/") && !filepath.IsAbs(arg) {
		if _, err := parseJob(arg); err != nil {
			return err
		}
		at.RawQuery = url.Values{"search": {arg}}.Encode()
		return nil
	}
	at.Path = "/tasks/" + arg
	if !here {
		return nil
	}
	v, err := a.view(arg)
	if err == nil {
		at.Path = "/tasks/" + filepath.Base(string(v.Dir))
	}
	return err
}

// observerAddress returns the address of the observer, with the user's token in it. here says that it
// is one of this machine.
func observerAddress(env func(string) string) (at *url.URL, here bool, err error) {
	given := cmp.Or(env("DEWAR_OBSERVER"), "1338")
	if strings.Contains(given, "://") {
		at, err := url.Parse(given)
		if err != nil || at.User == nil {
			return nil, false, misuse(errors.New("DEWAR_OBSERVER has no token: write what dewar open --print prints on that machine"))
		}
		return at, false, nil
	}
	if _, port, err := net.SplitHostPort(given); err == nil {
		given = port
	}
	port, err := strconv.ParseUint(given, 10, 16)
	if err != nil {
		return nil, false, misuse(fmt.Errorf("DEWAR_OBSERVER %q is neither a port nor an address", given))
	}
	at, err = access.Ask(int(port), env)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, fmt.Errorf("no dewar-observer serves pages at port %d of this machine: start it, or say where it is in DEWAR_OBSERVER", port)
	}
	return at, true, err
}

// opener returns the program that opens a browser, or "" if there is none.
func (a *app) opener() string {
	if !a.onTerminal() || a.env("DISPLAY")+a.env("WAYLAND_DISPLAY") == "" {
		return ""
	}
	path, _ := exec.LookPath("xdg-open") // the address is printed instead
	return path
}

// openWithToken opens a file that leads to the address, because all users can read command lines.
func (a *app) openWithToken(opener string, at *url.URL) error {
	dir, err := access.Dir(os.Geteuid(), a.env)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return err
	}
	address := html.EscapeString(at.String())
	page := fmt.Sprintf("<!DOCTYPE html><meta http-equiv=refresh content=\"0; url=%s\"><a href=\"%s\">Tasks</a>\n", address, address)
	path := filepath.Join(dir, "open.html")
	if err := safefile.Replace(path, []byte(page), 0o600, false); err != nil {
		return err
	}
	return exec.Command(opener, path).Run()
}
