package mesosapi

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// ResponseError is a response other than success.
type ResponseError struct {
	Status     int           // HTTP status
	RetryAfter time.Duration // wait that the peer asks for; 0: none
	Location   string        // URL that the peer redirects to; "": none
	sentence   string
}

func (r *ResponseError) Error() string { return r.sentence }

func (l *connection) refusal(kind string, answer *http.Response) *ResponseError {
	r := &ResponseError{Status: answer.StatusCode, RetryAfter: retryAfter(answer.Header), Location: answer.Header.Get("Location")}
	said, _ := io.ReadAll(io.LimitReader(answer.Body, maxSaid)) // a partial message is enough
	r.sentence = fmt.Sprintf("the %s answered %s to %s", l.peer.Name, answer.Status, kind)
	if said = bytes.TrimSpace(said); r.Location != "" {
		r.sentence += fmt.Sprintf(", and sends us to %.200q", r.Location)
	} else if len(said) > 0 {
		r.sentence += fmt.Sprintf(": %q", said)
	}
	return r
}

// retryAfter reads seconds or a date (RFC 9110, section 10.2.3). A value of more than a day is
// taken for an error, and gives 0.
func retryAfter(h http.Header) time.Duration {
	said := h.Get("Retry-After")
	wait := time.Duration(0)
	if seconds, err := strconv.ParseUint(said, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(said); err == nil {
		wait = time.Until(at)
	}
	if wait < 0 || wait > 24*time.Hour {
		return 0
	}
	return wait
}
