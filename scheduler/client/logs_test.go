package client_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/memnet"
)

// serveCounter streams the lines 1, 2, 3 and so on, from the cursor on, one per heartbeat.
func serveCounter(w http.ResponseWriter, r *http.Request) {
	var query v1.LogQuery
	if json.NewDecoder(r.Body).Decode(&query) != nil {
		return
	}
	if r.Header.Get("Dewar-Heartbeat") == "true" {
		w.Header().Set("Dewar-Heartbeat", "0.5")
	}
	last, _ := strconv.Atoi(query.Cursor["last"]) // 0 at the start
	for n := last + 1; r.Context().Err() == nil; n++ {
		line := strconv.Itoa(n)
		_ = json.NewEncoder(w).Encode(v1.LogBatch{Lines: []v1.LogLine{{Line: line}}, Cursor: map[string]string{"last": line}}) // the context ends too
		w.(http.Flusher).Flush()
		time.Sleep(500 * time.Millisecond)
	}
}

func TestFollowedLogsLeaveSilentNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // for the handlers to return
		var network memnet.Network
		c := client.Client{Dial: network.Host("client").Dial}
		for _, address := range []string{"s1:8081", "s2:8081"} {
			listener, err := network.Host("").Listen(address)
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(serveCounter)}
			go server.Serve(listener)
			defer server.Close()
			c.URLs = append(c.URLs, "http://"+address)
		}
		var lines []string
		previous := time.Now()
		err := c.Logs(t.Context(), "www/prod/web", v1.LogQuery{Follow: true}, func(batch *v1.LogBatch) error {
			if pause := time.Since(previous); pause > 2*time.Second {
				t.Errorf("the logs stalled for %v of virtual time", pause)
			}
			previous = time.Now()
			lines = append(lines, batch.Lines[0].Line)
			switch len(lines) {
			case 2:
				network.Partition("s1", "")
			case 4:
				return errStop
			}
			return nil
		})
		if !slices.Equal(lines, []string{"1", "2", "3", "4"}) {
			t.Errorf("got the lines %q and the error %v", lines, err)
		}
	})
}
