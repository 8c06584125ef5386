package cmdutil

import (
	"fmt"
	"html"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/observer/access"
)

// FindBrowser returns the program that opens URLs, or "" if stdout is not a terminal or
// there is no graphical session.
func FindBrowser(streams *cmdio.IOStreams, getenv func(string) string) string {
	if !streams.IsStdoutTTY() || getenv("DISPLAY")+getenv("WAYLAND_DISPLAY") == "" {
		return ""
	}
	path, _ := exec.LookPath("xdg-open") // without it, the caller prints the URL
	return path
}

// OpenSecretURL opens a URL that contains a token. It passes the browser a private file
// that redirects to the URL, because command lines are visible to all users.
func OpenSecretURL(browser string, target *url.URL, getenv func(string) string) error {
	dir, err := access.Dir(os.Geteuid(), getenv)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	escaped := html.EscapeString(target.String())
	page := fmt.Sprintf("<!DOCTYPE html><meta http-equiv=refresh content=\"0; url=%s\"><a href=\"%s\">Tasks</a>\n", escaped, escaped)
	path := filepath.Join(dir, "open.html")
	if err := safefile.Replace(path, []byte(page), 0o600, safefile.NoSync); err != nil {
		return err
	}
	return exec.Command(browser, path).Run()
}
