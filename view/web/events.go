package web

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// maxWatchedPages is the number of pages that one browser may watch.
const maxWatchedPages = 64

// Events returns a handler that notifies a browser when the pages whose paths are in the query
// change. stamp returns a string that changes whenever the page would; it is called every
// second for each watched page and must be cheap. Closing done ends all streams.
func Events(done <-chan struct{}, stamp func(r *http.Request, page string) string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		pages := r.URL.Query()["page"]
		if len(pages) == 0 || len(pages) > maxWatchedPages {
			http.Error(w, fmt.Sprintf("Specify between 1 and %d pages.", maxWatchedPages), http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("Cache-Control", "no-store")
		rc := http.NewResponseController(w)
		send := func(text string) bool {
			_ = rc.SetWriteDeadline(time.Now().Add(10 * time.Second)) // if deadlines are unsupported, the write itself fails
			_, err := io.WriteString(w, text)
			return err == nil && rc.Flush() == nil
		}
		if !send("retry: 2000\n\n") {
			return
		}
		stamps := make(map[string]string)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for idleTicks := 0; ; idleTicks++ {
			for _, page := range pages {
				current := stamp(r, page)
				// A page may have changed before the stream began, so the first stamp is sent, too.
				if prev, ok := stamps[page]; ok && prev == current {
					continue
				}
				stamps[page] = current
				idleTicks = 0
				if !send("data: " + strings.NewReplacer("\n", "", "\r", "").Replace(page) + "\n\n") {
					return
				}
			}
			if idleTicks == 20 { // keepalive, to detect disconnected clients
				idleTicks = 0
				if !send(":\n\n") {
					return
				}
			}
			select {
			case <-tick.C:
			case <-r.Context().Done():
				return
			case <-done:
				return
			}
		}
	}
}
