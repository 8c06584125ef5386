package mesosapi

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/internal/retryafter"
)

// ResponseError is a response other than success.
type ResponseError struct {
	Status     int           // HTTP status
	RetryAfter time.Duration // delay that the peer requests; 0 if none
	Location   string        // URL that the peer redirects to; "": none
	message    string
}

func (e *ResponseError) Error() string { return e.message }

func (conn *connection) responseError(kind string, resp *http.Response) *ResponseError {
	r := &ResponseError{Status: resp.StatusCode, RetryAfter: retryAfter(resp.Header), Location: resp.Header.Get("Location")}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxMessageBytes)) // a partial message is enough
	r.message = fmt.Sprintf("the %s returned %s for %s", conn.peer.Name, resp.Status, kind)
	body = bytes.TrimSpace(body)
	if r.Location != "" {
		r.message += fmt.Sprintf(", redirecting to %.200q", r.Location)
	} else if len(body) > 0 {
		r.message += fmt.Sprintf(": %q", body)
	}
	return r
}

// retryAfter parses the Retry-After header: seconds or a date (RFC 9110, section 10.2.3). It
// returns 0 for a value of more than a day, which is assumed to be a mistake.
func retryAfter(h http.Header) time.Duration {
	wait := retryafter.Parse(h, time.Now(), 0)
	if wait > 24*time.Hour {
		return 0
	}
	return wait
}
