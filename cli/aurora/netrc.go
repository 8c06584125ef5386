package aurora

import (
	"errors"
	"io/fs"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/scheduler/client"
)

// newClient returns a client for the scheduler. If no token is configured, the token is the
// password for the scheduler's host in ~/.netrc, where Aurora's client looks for it.
func (p *program) newClient() (*client.Client, error) {
	c, err := p.conn.Client()
	home := p.Getenv("HOME")
	if err != nil || c.Token != "" || p.Getenv("DEWAR_TOKEN_FILE") != "" || home == "" {
		return c, err
	}
	text, err := safefile.ReadText(filepath.Join(home, ".netrc"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.IO.Logf("warning: ignoring ~/.netrc: %v", err)
	}
	useNetrc(c, parseNetrc(text))
	return c, nil
}

// useNetrc sets the token of c to the password of the first of its hosts that has one. The client
// then starts only at the hosts that have this password.
func useNetrc(c *client.Client, passwords map[string]string) {
	var urls []string
	for _, address := range c.URLs {
		u, err := url.Parse(address)
		if err != nil {
			continue
		}
		if password := passwords[strings.ToLower(u.Hostname())]; password != "" && (c.Token == "" || c.Token == password) {
			c.Token = password
			urls = append(urls, address)
		}
	}
	if len(urls) > 0 {
		c.URLs = urls
	}
}

var (
	netrcMacro = regexp.MustCompile(`(?ms)^[ \t]*macdef\s.*?(?:\n\n|\z)`) // ends at an empty line
	netrcToken = regexp.MustCompile(`#.*|"[^"\n]*"|\S+`)
)

// parseNetrc returns the passwords of the machine entries in a netrc file, by host. It ignores the
// default entry, whose password is meant for other servers.
func parseNetrc(text string) map[string]string {
	passwords := map[string]string{}
	var machine, keyword string
	for _, token := range netrcToken.FindAllString(netrcMacro.ReplaceAllString(text, ""), -1) {
		value := strings.Trim(token, `"`)
		switch {
		case strings.HasPrefix(token, "#"):
			continue
		case keyword == "" && token == "default":
			machine = ""
			continue
		case keyword == "":
			keyword = token
			continue
		case keyword == "machine":
			machine = strings.ToLower(value)
		case keyword == "password" && machine != "":
			passwords[machine] = value
		}
		keyword = ""
	}
	return passwords
}
