package retryafter

import (
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"
)

// Parse returns the delay that a response requests (RFC 9110, 10.2.3), at least
// minDelay, or 0 if it requests none. A date is compared with the response's own Date, if it
// has one, because the server's clock may differ from ours.
func Parse(h http.Header, now time.Time, minDelay time.Duration) time.Duration {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		return max(minDelay, time.Duration(min(seconds, math.MaxInt32))*time.Second)
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return max(minDelay, at.Sub(now))
}
