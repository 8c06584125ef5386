package web

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"strings"
	"time"
)

//go:embed assets parts.html
var files embed.FS

// Assets returns a handler for the shared styles and scripts under /assets/. They are the same
// for all users.
func Assets() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache") // assets may change with the Dewar version
		http.FileServerFS(files).ServeHTTP(w, r)
	})
}

// Page is the data for the page layout. Body is passed to the page's own template.
type Page struct {
	Site  string // host or cluster name; empty if the user is not signed in
	Title string
	Up    []Link // breadcrumbs
	Body  any
}

// Zone returns the time zone of all times on the page.
func (Page) Zone() string {
	name, _ := time.Now().Zone()
	return name
}

// Link is a hyperlink.
type Link struct{ Text, To string }

// Templates maps file names to page templates.
type Templates map[string]*template.Template

// ParseTemplates parses the page templates in a directory, each of which defines "body". They
// can use the shared components and those in the directory's own parts.html.
func ParseTemplates(pages fs.FS) (Templates, error) {
	parts, err := template.New("").Funcs(template.FuncMap{"class": stateClass, "label": stateLabel, "spans": Spans, "logTime": LogTime}).ParseFS(files, "parts.html")
	if err != nil {
		return nil, err
	}
	if _, err := fs.Stat(pages, "parts.html"); err == nil {
		parts, err = parts.ParseFS(pages, "parts.html")
		if err != nil {
			return nil, err
		}
	}
	names, err := fs.Glob(pages, "*.html")
	if err != nil {
		return nil, err
	}
	templates := make(Templates)
	for _, name := range names {
		t, err := parts.Clone()
		if err == nil {
			t, err = t.ParseFS(pages, name)
		}
		if err != nil {
			return nil, err
		}
		templates[name] = t
	}
	return templates, nil
}

// Write renders the named page as the response.
func (t Templates) Write(w http.ResponseWriter, code int, name string, p Page) {
	var b bytes.Buffer
	if err := t[name].ExecuteTemplate(&b, "page", p); err != nil {
		http.Error(w, "Cannot render the page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = w.Write(b.Bytes()) // fails only if the client has disconnected
}

// stateClass returns the CSS class for a state or verdict, based on its first word.
func stateClass(state any) string {
	word, _, _ := strings.Cut(strings.ToLower(template.HTMLEscaper(state)), " ")
	return "is-" + word
}

// stateLabel returns a state as pages show it: CRASH_LOOP becomes CRASH LOOP.
func stateLabel(state any) string { return strings.ReplaceAll(fmt.Sprint(state), "_", " ") }

// WantsHTML reports whether the client explicitly accepts HTML, as browsers do.
func WantsHTML(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }
