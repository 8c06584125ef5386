package pages

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/observer"
)

func TestDirections(t *testing.T) {
	s, err := New(t.Context(), observer.Places{Root: t.TempDir()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	const here, there = "127.0.0.1:1", "192.0.2.1:1"
	for _, c := range []struct {
		from, to string
		code     int
		want     string
	}{
		{there, "a1:1400/tasks/web", 403, "ssh -L 1400:127.0.0.1:1400 a1<"},
		{there, "127.0.0.1:1338/tasks/web", 403, `href="http://127.0.0.1:1338/tasks/web"`},
		{there, "a;b/", 403, "1338 HOST<"},
		{there, "a1/assets/style.css", 200, ".log"},
		{here, "a1:1338/tasks/web", 421, `href="http://127.0.0.1:1338/tasks/web"`},
		{there, "a1/metric", 404, "404 page not found"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "http://"+c.to, nil)
		r.RemoteAddr = c.from
		if s.ServeHTTP(w, r); w.Code != c.code || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
