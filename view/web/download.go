package web

import (
	"io"
	"net/http"
	"net/url"
	"time"
)

// Attach sets the headers that make browsers save the response as a file.
func Attach(w http.ResponseWriter, name string) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename*=UTF-8''"+url.PathEscape(name))
	w.Header().Set("Cache-Control", "no-store")
}

// Download streams a file of any size for as long as the client reads. If write fails before
// the first byte, the error is returned and the caller must respond. A later failure aborts the
// response, so that a truncated file is not mistaken for a complete one.
func Download(w http.ResponseWriter, name string, write func(io.Writer) error) error {
	d := &downloadWriter{w: w, name: name}
	err := write(d)
	if err == nil {
		_, err = d.Write(nil) // send the headers even for an empty file
	}
	if err != nil && d.started {
		panic(http.ErrAbortHandler)
	}
	return err
}

type downloadWriter struct {
	w       http.ResponseWriter
	name    string
	started bool
}

func (d *downloadWriter) Write(b []byte) (int, error) {
	if !d.started {
		d.started = true
		Attach(d.w, d.name)
	}
	rc := http.NewResponseController(d.w)
	_ = rc.SetWriteDeadline(time.Now().Add(time.Minute)) // if it cannot be set, the write fails
	n, err := d.w.Write(b)
	if err == nil {
		err = rc.Flush()
	}
	_ = rc.SetWriteDeadline(time.Time{}) // a search may take a long time to find the next match
	return n, err
}
