package web

import (
	"bytes"
	"embed"
	"html/template"
	"io/fs"
	"net/http"
	"strings"
	"time"
)

//go:embed assets parts.html
var files embed.FS

// Assets serves the style and the scripts of all pages, below /assets/. They are the same for
// everybody.
func Assets() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache") // another version of Dewar may have others
		http.FileServerFS(files).ServeHTTP(w, r)
	})
}

// Page is what the frame around a page needs; Body is for the page itself.
type Page struct {
	Site  string // the machine or cluster; empty for those who have not signed in
	Title string
	Up    []Link // the pages above this one
	Body  any
}

// Zone returns the time zone of all times on the page.
func (Page) Zone() string {
	name, _ := time.Now().Zone()
	return name
}

// Link is a link with its text.
type Link struct{ Text, To string }

// Templates are pages, by the names of their files.
type Templates map[string]*template.Template

// ParseTemplates reads the pages in a directory, each of which defines "body". They can use the
// parts that all pages share (parts.html), and those of a file parts.html of their own.
func ParseTemplates(pages fs.FS) (Templates, error) {
	parts, err := template.New("").Funcs(template.FuncMap{"class": class, "spans": Spans, "logTime": LogTime}).ParseFS(files, "parts.html")
	if err != nil {
		return nil, err
	}
	if _, err := fs.Stat(pages, "parts.html"); err == nil {
		if parts, err = parts.ParseFS(pages, "parts.html"); err != nil {
			return nil, err
		}
	}
	names, err := fs.Glob(pages, "*.html")
	if err != nil {
		return nil, err
	}
	all := make(Templates)
	for _, name := range names {
		t, err := parts.Clone()
		if err == nil {
			t, err = t.ParseFS(pages, name)
		}
		if err != nil {
			return nil, err
		}
		all[name] = t
	}
	return all, nil
}

// Write answers a request with a page.
func (t Templates) Write(w http.ResponseWriter, code int, name string, p Page) {
	var b bytes.Buffer
	if err := t[name].ExecuteTemplate(&b, "page", p); err != nil {
		http.Error(w, "The page cannot be made: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = w.Write(b.Bytes()) // it fails if the client has gone
}

// class returns the first word of a state or verdict for use as a class in the style.
func class(state any) string {
	word, _, _ := strings.Cut(strings.ToLower(template.HTMLEscaper(state)), " ")
	return "is-" + word
}

// WantsHTML reports whether a client asks for HTML by name, as a browser does for its user.
func WantsHTML(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }
