package mesosapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// GetJSON reads an endpoint of the peer into v. Peer.Timeout limits the whole response, and Peer.MaxEventSize its
// size.
func (p *Peer) GetJSON(ctx context.Context, path string, v any) error {
	conn, err := p.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.close()
	defer context.AfterFunc(ctx, conn.close)()
	target := p.URL
	target.Path = path
	resp, err := conn.send(path, &http.Request{Method: http.MethodGet, URL: &target, Header: http.Header{}})
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return conn.responseError(path, resp)
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, int64(p.MaxEventSize))).Decode(v); err != nil {
		return fmt.Errorf("read the %s's response to %s: %w", p.Name, path, truncateError(err))
	}
	return nil
}
