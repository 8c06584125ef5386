package web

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

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
)

const (
	contextLines = 250 // lines shown before and after an offset
	maxMatches   = 200

	// searchTimeout limits a search. When it expires, the page shows the matches so far and a
	// link to continue.
	searchTimeout = 3 * time.Second
)

// textPage is the template data for part of a file: the lines around an offset, or search
// results.
type textPage struct {
	At, Search string
	Lines      []taskdir.Line
	Marked     int64 // offset of the requested line; negative if none
	Follow     bool  // the page shows the end of a log
	Size       int64
	Inode      uint64
	Next       string     // for a log, the URL of later runs' output, if any
	Navigation []web.Link // links to other parts of the file
	Found      bool       // Lines holds search results
	More       string     // URL that continues the search
}

// serveText displays a file, or sends it as a download if requested.
func (s *Site) serveText(w http.ResponseWriter, r *http.Request, f *taskdir.TextFile, title string, breadcrumbs []web.Link, next string) {
	info, err := f.Stat()
	if err != nil || !access.MayRead(requestUID(r), info) {
		s.renderError(w, http.StatusForbidden, "You do not have permission to read this file.")
		return
	}
	head := make([]byte, 8<<10)
	n, _ := f.ReadAt(head, 0) // unreadable data is not displayed either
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
		p.Lines, err = f.Around(offset, contextLines, contextLines)
	}
	if err != nil {
		s.renderError(w, http.StatusInternalServerError, err.Error())
		return
	}
	p.addNavigation(f)
	for i, l := range p.Lines {
		if l.Offset != p.Marked {
			p.Lines[i] = truncateLine(l)
		}
	}
	s.render(w, "text.html", web.Page{Title: title, Up: breadcrumbs, Body: &p})
}

func (p *textPage) find(ctx context.Context, f *taskdir.TextFile, from int64) error {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	lines, next, err := f.Find(ctx, p.Search, from, maxMatches)
	p.Found = true
	p.Lines = lines
	p.Marked = -1
	if next >= 0 {
		p.More = p.offsetURL(f.Inode, next, p.Search)
	}
	return err
}

// addNavigation adds the links to other parts of the file.
func (p *textPage) addNavigation(f *taskdir.TextFile) {
	add := func(text string, inode uint64, offset int64) {
		p.Navigation = append(p.Navigation, web.Link{Text: text, To: p.offsetURL(inode, offset, "")})
	}
	var first, last int64
	if n := len(p.Lines); n > 0 && !p.Found {
		first = p.Lines[0].Offset
		last = p.Lines[n-1].Offset + int64(len(p.Lines[n-1].Text)+len(p.Lines[n-1].Ending))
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
		p.Navigation = append(p.Navigation, web.Link{Text: "Latest", To: p.At})
	}
	p.Follow = f.IsLog() && f.Newer == 0 && last >= p.Size && p.Marked < 0 && !p.Found
}

// offsetURL returns the URL of an offset in a file, or of a search that starts there.
func (p *textPage) offsetURL(inode uint64, offset int64, search string) string {
	to := fmt.Sprintf("%s?at=%d&file=%d", p.At, offset, inode)
	if search != "" {
		to += "&search=" + url.QueryEscape(search)
	}
	return to
}

// Line returns the URL of a line.
func (p *textPage) Line(l taskdir.Line) string {
	return p.offsetURL(l.Inode, l.Offset, "") + "#" + anchor(l)
}

// Download returns the URL for downloading the whole file.
func (p *textPage) Download() string { return fmt.Sprintf("%s?download=yes&file=%d", p.At, p.Inode) }

// truncateLine shortens a line for display. Only the requested line is shown in full.
func truncateLine(l taskdir.Line) taskdir.Line {
	l.Text = text.Truncate(l.Text, maxShownLine)
	return l
}

// anchor returns the URL fragment of a line.
func anchor(l taskdir.Line) string { return fmt.Sprintf("at-%d", l.Offset) }
