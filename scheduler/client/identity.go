package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/dewarhq/dewar/internal/localctl"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

const identityPath = "/v1/identity"

// Identity returns the name and permissions of the client. Older schedulers respond with status 404.
func (c *Client) Identity(ctx context.Context) (*v1.Identity, error) {
	return call[v1.Identity](ctx, c, http.MethodGet, identityPath, nil)
}

// TokenFor returns the token that the client sends to the node at base. That is Token, unless the
// node belongs to the user's own "dewar local" cluster and does not know it, or Token is empty and
// the user may read the token of that cluster.
func (c *Client) TokenFor(ctx context.Context, base string) (string, error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "http" {
		return c.Token, nil
	}
	clusterToken, _ := localctl.Token(u.Host)
	if c.Token == "" || c.Token == clusterToken {
		return clusterToken, nil
	}
	if clusterToken == "" || localctl.Find(u.Host) == nil {
		return c.Token, nil
	}
	known, err := c.isTokenKnown(ctx, base)
	if err != nil || known {
		return c.Token, err
	}
	if !c.warnedToken.Swap(true) {
		c.logf("the local cluster does not know the specified token; using the cluster's own admin token instead")
	}
	return clusterToken, nil
}

// isTokenKnown reports whether the node at base has Token in its token file.
func (c *Client) isTokenKnown(ctx context.Context, base string) (bool, error) {
	r := request{method: http.MethodGet, path: identityPath, header: c.header(), timeout: c.responseTimeout()}
	resp, err := c.roundTripWithToken(ctx, base, c.Token, r)
	if err != nil {
		return false, err
	}
	data, err := readResponse(resp)
	if err != nil {
		return false, fmt.Errorf("read scheduler response: %w", err)
	}
	switch resp.StatusCode {
	case http.StatusUnauthorized, http.StatusNotFound: // the latter from an older scheduler
		return false, nil
	case http.StatusOK:
		var identity v1.Identity
		err := json.Unmarshal(data, &identity)
		return identity.Authenticated, err
	}
	return false, parseErrorResponse(resp.StatusCode, data)
}
