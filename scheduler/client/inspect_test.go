package client_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
)

func TestInspectJobOnOlderScheduler(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "instance=2" {
			http.Error(w, `{"error": "unknown query parameter"}`, http.StatusBadRequest)
			return
		}
		fmt.Fprint(w, `{"instances": [{"instance": 2}]}`)
	}))
	defer server.Close()
	c := &client.Client{URLs: []string{server.URL}}
	why, err := c.InspectJob(t.Context(), "www/prod/web", 2)
	if err != nil || len(why.Instances) != 1 {
		t.Errorf("InspectJob() = %+v, %v; want one instance", why, err)
	}
}
