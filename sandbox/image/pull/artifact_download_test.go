//go:build linux

package pull

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// respondRaw writes a response as it is, and closes the connection.
func respondRaw(w http.ResponseWriter, response string) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(err)
	}
	defer conn.Close()
	_, _ = conn.Write([]byte(response))
}

// The redirects lead to the same origin, to another port, and back.
func TestArtifactRedirectKeepsCredentialsAtOrigin(t *testing.T) {
	other := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if sent := r.Header.Get("Authorization"); sent != "" {
			t.Errorf("another origin got %q", sent)
		}
		http.Redirect(w, r, "http://"+r.FormValue("back")+"/last", http.StatusFound)
	})
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "hunter2":
			w.WriteHeader(http.StatusUnauthorized)
		case n == 1:
			http.Redirect(w, r, "http://"+r.Host+"/second", http.StatusFound)
		case n == 2:
			http.Redirect(w, r, other.server.URL+"?back="+r.Host, http.StatusFound)
		default:
			serveArtifact(n, w, r)
		}
	})
	h.install(h.launch("www", task.Artifact{URL: strings.Replace(h.server.URL, "//", "//u:hunter2@", 1) + "/a.jar"}))
	other.checkRequests("")
}

func TestArtifactQueryWithSpace(t *testing.T) {
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		if got := r.FormValue("name"); got != "a b" {
			t.Errorf("request %d has the name %q", n, got)
		}
		if n == 1 {
			http.Redirect(w, r, "/next?name=a b", http.StatusFound)
			return
		}
		serveArtifact(n, w, r)
	})
	h.install(h.launch("www", task.Artifact{URL: h.server.URL + "/a.jar?name=a b"}))
}

// Without a length, only the digest reveals that a response was cut off.
func TestArtifactWithoutLength(t *testing.T) {
	needs.Time(t)
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		body := artifactData
		if n == 1 || r.URL.Path == "/wrong" {
			body = body[:4000]
		}
		respondRaw(w, "HTTP/1.0 200 OK\r\n\r\n"+string(body))
	})
	h.install(h.verified("www"))
	h.checkRequests("", "bytes=4000-")

	out := h.fail(h.launch("other", task.Artifact{URL: h.server.URL + "/wrong", SHA256: artifactDigest}))
	if !strings.Contains(out, "failed: checksum mismatch") || strings.Contains(out, "transient") {
		t.Errorf("got %q, want a permanent checksum mismatch", out)
	}
	h.checkRequests("", "bytes=4000-", "", "bytes=4000-")
}

func TestArtifactErrorsDoNotQuoteResponses(t *testing.T) {
	for _, format := range []string{"GET %s HTTP/1.1\r\n\r\n", "%s\r\n\r\n", "HTTP/1.1 200 OK\r\n%s\r\n\r\n", "HTTP/1.1 302 Found\r\nLocation: /%%zz%s\r\n\r\n"} {
		h := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) { respondRaw(w, fmt.Sprintf(format, r.RequestURI)) })
		if out := h.fail(h.launch("www", task.Artifact{URL: h.server.URL + "/a.jar?sig=hunter2"})); strings.Contains(out, "hunter2") {
			t.Errorf("the error has the signature: %s", out)
		}
	}
}
