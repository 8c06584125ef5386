package pages

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
)

const (
	linesAround = 250 // before a place in a file, and after it
	mostFound   = 200

	// patience is how long a search may take. Then the page shows what was found, and where to go on.
	patience = 3 * time.Second
)

// textPage shows some lines of a file: those around a place, or those with a text.
type textPage struct {
	At, Search string
	Lines      []observer.Line
	Marked     int64 // where the line begins that was asked for; negative: none was
	Follow     bool  // it is the end of a log
	Size       int64
	Inode      uint64
	Next       string     // of a log: where it goes on, if there are later runs
	Go         []web.Link // to other places of the file
	Found      bool       // the lines are the results of a search
	More       string     // where the search goes on
}

// text shows a file, or sends it if the request asks for that.
func (s *Site) text(w http.ResponseWriter, r *http.Request, f *observer.TextFile, title string, up []web.Link, next string) {
	info, err := f.Stat()
	if err != nil || !access.MayRead(uid(r), info) {
		s.refuse(w, http.StatusForbidden, "You may not read this file.")
		return
	}
	head := make([]byte, 8<<10)
	n, _ := f.ReadAt(head, 0) // what cannot be read is not shown below either
	if r.FormValue("download") != "" || !f.IsLog() && bytes.IndexByte(head[:n], 0) >= 0 {
		name := filepath.Base(title)
		if f.IsLog() {
			name = strings.NewReplacer(" ", "-", "/", "-").Replace(title) + ".log"
		}
		web.Attach(w, name)
		http.ServeContent(w, r, "", info.ModTime(), f)
		return
	}
	p := textPage{At: r.URL.EscapedPath(), Search: r.FormValue("search"), Marked: -1, Size: info.Size(), Inode: f.Inode, Next: next}
	offset, err := strconv.ParseInt(r.FormValue("at"), 10, 64)
	if given := err == nil; given {
		p.Marked = offset
	} else {
		offset = 0
		if f.IsLog() {
			offset = math.MaxInt64
		}
	}
	if p.Search != "" {
		err = p.find(r.Context(), f, max(0, p.Marked))
	} else {
		p.Lines, err = f.Around(offset, linesAround, linesAround)
	}
	if err != nil {
		s.refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	p.links(f)
	for i, l := range p.Lines {
		if l.Offset != p.Marked {
			p.Lines[i] = shorter(l)
		}
	}
	s.write(w, "text.html", web.Page{Title: title, Up: up, Body: &p})
}

func (p *textPage) find(ctx context.Context, f *observer.TextFile, from int64) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	lines, next, err := f.Find(ctx, p.Search, from, mostFound)
	p.Found, p.Lines, p.Marked = true, lines, -1
	if next >= 0 {
		p.More = p.query(f.Inode, next, p.Search)
	}
	return err
}

// links sets where one can go from here.
func (p *textPage) links(f *observer.TextFile) {
	add := func(text string, inode uint64, at int64) {
		p.Go = append(p.Go, web.Link{Text: text, To: p.query(inode, at, "")})
	}
	var first, last int64
	if n := len(p.Lines); n > 0 && !p.Found {
		first, last = p.Lines[0].Offset, p.Lines[n-1].Offset+int64(len(p.Lines[n-1].Text))+1
	}
	if f.Older != 0 && first == 0 {
		add("Older file", f.Older, math.MaxInt64)
	}
	if first > 0 {
		add("Beginning", f.Inode, 0)
		add("Earlier", f.Inode, first-1)
	}
	if last > 0 && last < p.Size {
		add("Later", f.Inode, last)
		if f.Newer != 0 || !f.IsLog() {
			add("End", f.Inode, p.Size-1)
		}
	}
	if f.Newer != 0 && last >= p.Size {
		add("Newer file", f.Newer, 0)
	}
	if f.IsLog() && (f.Newer != 0 || last < p.Size || p.Found) {
		p.Go = append(p.Go, web.Link{Text: "Latest", To: p.At})
	}
	p.Follow = f.IsLog() && f.Newer == 0 && last >= p.Size && p.Marked < 0 && !p.Found
}

// query returns the address of a place in a file, or of a search from there on.
func (p *textPage) query(inode uint64, at int64, search string) string {
	to := fmt.Sprintf("%s?at=%d&file=%d", p.At, at, inode)
	if search != "" {
		to += "&search=" + url.QueryEscape(search)
	}
	return to
}

// Line returns the address of a line.
func (p *textPage) Line(l observer.Line) string {
	return p.query(l.Inode, l.Offset, "") + "#" + anchor(l)
}

// Download returns the address at which the whole file is sent.
func (p *textPage) Download() string { return fmt.Sprintf("%s?download=yes&file=%d", p.At, p.Inode) }

// shorter returns a line as it is shown beside others. That one alone is shown whole.
func shorter(l observer.Line) observer.Line {
	const most = 4 << 10
	if len(l.Text) > most {
		l.Text = l.Text[:most] + "…"
	}
	return l
}

// anchor is the name of a line on a page.
func anchor(l observer.Line) string { return fmt.Sprintf("at-%d", l.Offset) }
