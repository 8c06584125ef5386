package web

import (
	"io"
	"net/http"
	"net/url"
	"time"
)

// Attach makes an answer a file that browsers save, and do not show.
func Attach(w http.ResponseWriter, name string) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename*=UTF-8''"+url.PathEscape(name))
	w.Header().Set("Cache-Control", "no-store")
}

// Download answers with a file of any length, for as long as the client reads. If write fails before its
// first byte, the caller gets the error and answers. Later the answer is broken off, so that nobody takes
// a part for the whole.
func Download(w http.ResponseWriter, name string, write func(io.Writer) error) error {
	d := &download{w: w, name: name}
	err := write(d)
	if err == nil {
		_, err = d.Write(nil) // an empty file has a name, too
	}
	if err != nil && d.begun {
		panic(http.ErrAbortHandler)
	}
	return err
}

type download struct {
	w     http.ResponseWriter
	name  string
	begun bool
}

func (d *download) Write(b []byte) (int, error) {
	if !d.begun {
		d.begun = true
		Attach(d.w, d.name)
	}
	to := http.NewResponseController(d.w)
	_ = to.SetWriteDeadline(time.Now().Add(time.Minute)) // if it cannot be set, the write fails
	n, err := d.w.Write(b)
	if err == nil {
		err = to.Flush()
	}
	_ = to.SetWriteDeadline(time.Time{}) // a search may take long to find more
	return n, err
}
