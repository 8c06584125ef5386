package jobutil

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
)

// WebURL returns the URL of the scheduler's web page for a job key, or of its home page if key is
// empty. The URL contains the user's token, if there is one.
func (conn *Connection) WebURL(ctx context.Context, key string) (*url.URL, error) {
	c, err := conn.Client()
	if err != nil {
		return nil, err
	}
	page, _ := url.Parse(c.URLs[0]) // validated by Client
	page.Path = "/"
	if key != "" {
		s, err := ResolveSelector(ctx, c, key)
		switch {
		case err != nil:
			return nil, err
		case strings.ContainsAny(s.Pattern, "*?"):
			page.RawQuery = url.Values{"search": {strings.NewReplacer("*", " ", "?", " ").Replace(s.Pattern)}}.Encode()
		case len(s.Instances) == 1:
			page.Path = fmt.Sprintf("/jobs/%s/%d", s.Pattern, s.Instances[0])
		default:
			page.Path = "/jobs/" + s.Pattern
		}
	}
	token, err := c.TokenFor(ctx, c.URLs[0])
	if err != nil {
		return nil, err
	}
	if token != "" {
		page.RawQuery = url.Values{"to": {page.RequestURI()}}.Encode()
		page.Path = "/signin"
		page.User = url.UserPassword(cmp.Or(c.User, "dewar"), token)
	}
	return page, nil
}
