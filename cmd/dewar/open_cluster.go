package main

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/dewarhq/dewar/scheduler/local/control"
)

// schedulerPage returns the address of the scheduler's page for a KEY, or for "" of its first one. It has
// the user's token, if there is one.
func (a *app) schedulerPage(key string) (*url.URL, error) {
	c, err := a.client(&schedulerFlags{})
	if err != nil {
		return nil, err
	}
	at, _ := url.Parse(c.URLs[0]) // client has checked it
	if at.Path = "/"; key != "" {
		j, err := parseJob(key)
		switch {
		case err != nil:
			return nil, err
		case strings.ContainsAny(j.pattern, "*?"):
			at.RawQuery = url.Values{"search": {strings.NewReplacer("*", " ", "?", " ").Replace(j.pattern)}}.Encode()
		case len(j.instances) == 1:
			at.Path = fmt.Sprintf("/jobs/%s/%d", j.pattern, j.instances[0])
		default:
			at.Path = "/jobs/" + j.pattern
		}
	}
	if token, ours := control.Token(at.Host); token != "" && (ours || c.Token == "") {
		c.Token = token
	}
	if c.Token != "" {
		at.RawQuery = url.Values{"to": {at.RequestURI()}}.Encode()
		at.User, at.Path = url.UserPassword(cmp.Or(c.By, "dewar"), c.Token), "/signin"
	}
	return at, nil
}
