package web

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/web"
)

// serveSandbox serves a directory or file in the sandbox. Symlinks are not followed, so nothing
// outside the sandbox is reachable.
func (s *Site) serveSandbox(w http.ResponseWriter, r *http.Request) {
	v, ok := s.findTask(w, r)
	if !ok {
		return
	}
	base := urlOf(v.Dir)
	rel := strings.Trim(r.PathValue("path"), "/")
	if rel != "" && !filepath.IsLocal(rel) {
		s.renderError(w, http.StatusNotFound, "File not found.")
		return
	}
	path := filepath.Join(v.Dir.Sandbox(), rel)
	breadcrumbs := []web.Link{homeLink, {Text: v.ID, To: string(base)}}
	title := "Files: " + v.ID
	if rel != "" {
		breadcrumbs = append(breadcrumbs, web.Link{Text: "files", To: base.Files()})
		title = text.Printable(rel)
		parts := strings.Split(rel, "/")
		for i, part := range parts[:len(parts)-1] {
			breadcrumbs = append(breadcrumbs, web.Link{Text: displayName(part), To: base.Files() + escapeDirPath(strings.Join(parts[:i+1], "/"))})
		}
	}
	dir, err := openDir(r, v.Dir, path)
	if err != nil {
		s.serveFile(w, r, v.Dir, path, title, breadcrumbs)
		return
	}
	defer dir.Close()
	if info, err := dir.Stat(); err != nil || !access.MayRead(requestUID(r), info) {
		s.renderError(w, http.StatusForbidden, "You do not have permission to read this directory.")
		return
	}
	table, err := listDir(dir, base.Files()+escapeDirPath(rel))
	if err != nil {
		s.renderError(w, http.StatusInternalServerError, err.Error())
		return
	}
	s.render(w, "files.html", web.Page{Title: title, Up: breadcrumbs, Body: table.WithoutEmpty()})
}

// openDir opens a directory under the task directory, provided that the user may enter every
// directory on the path.
func openDir(r *http.Request, dir task.Dir, path string) (*os.File, error) {
	return safefile.OpenDirIf(string(dir), path, func(info fs.FileInfo) bool { return access.MayEnter(requestUID(r), info) })
}

// openFile is like openDir, but opens a file.
func openFile(r *http.Request, dir task.Dir, path string) (*os.File, error) {
	parent, err := openDir(r, dir, filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	return safefile.OpenIn(parent, filepath.Base(path))
}

// escapeDirPath URL-escapes a path and appends a slash, unless the path is empty.
func escapeDirPath(path string) string {
	if path == "" {
		return ""
	}
	parts := strings.Split(path, "/")
	for i, part := range parts {
		parts[i] = url.PathEscape(part)
	}
	return strings.Join(parts, "/") + "/"
}

// listDir returns a table of the entries of dir, whose URL is baseURL. Long listings are
// truncated.
func listDir(dir *os.File, baseURL string) (web.Table, error) {
	const maxEntries = 2000
	names, err := safefile.Names(dir)
	if err != nil {
		return web.Table{}, err
	}
	slices.Sort(names)
	t := web.Table{Head: []string{"NAME", "SIZE", "MODIFIED", ""}}
	for _, name := range names[:min(len(names), maxEntries)] {
		var st unix.Stat_t
		if unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil {
			continue // removed since it was listed
		}
		row := web.Cells(displayName(name), "", time.Unix(st.Mtim.Unix()).Format(time.DateTime), "")
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFDIR:
			row[0].Text, row[0].To = row[0].Text+"/", baseURL+url.PathEscape(name)+"/"
		case unix.S_IFREG:
			row[0].To, row[1].Text = baseURL+url.PathEscape(name), format.Size(st.Size)
		case unix.S_IFLNK:
			row[3].Text = "symbolic link (not followed)"
		default:
			row[3].Text = "special file"
		}
		t.Rows = append(t.Rows, row)
	}
	if more := len(names) - maxEntries; more > 0 {
		t.Rows = append(t.Rows, web.Cells("…", "", "", fmt.Sprintf("%d more not shown", more)))
	}
	return t, nil
}

// displayName formats a file name for display. The middle of a long name is elided to keep the
// other columns visible.
func displayName(name string) string {
	const half = 40
	if runes := []rune(name); len(runes) > 2*half {
		name = string(runes[:half]) + "…" + string(runes[len(runes)-half:])
	}
	return text.Printable(name)
}

// serveFile displays or downloads a file under the task directory.
func (s *Site) serveFile(w http.ResponseWriter, r *http.Request, dir task.Dir, path, title string, breadcrumbs []web.Link) {
	f, err := openFile(r, dir, path)
	if err != nil {
		s.renderError(w, http.StatusNotFound, "Cannot read this file: "+errorWithoutPath(err))
		return
	}
	text, err := taskdir.NewTextFile(f)
	if err != nil {
		_ = f.Close() // read-only
		s.renderError(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer text.Close()
	s.serveText(w, r, text, title, breadcrumbs, "")
}

// errorWithoutPath formats err without its path, which is already in the page's URL.
func errorWithoutPath(err error) string {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err.Error() + "."
	}
	return err.Error() + "."
}

// serveEvidence serves an evidence file of a run.
func (s *Site) serveEvidence(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	trigger, name := r.PathValue("why"), r.PathValue("file")
	if err != nil || strings.Contains(trigger+name, "/") || strings.HasPrefix(trigger, ".") || strings.HasPrefix(name, ".") {
		s.renderError(w, http.StatusNotFound, "Evidence not found.")
		return
	}
	base := urlOf(v.Dir)
	id := task.RunID{Process: process.Name, Run: number}
	breadcrumbs := []web.Link{
		homeLink,
		{Text: v.ID, To: string(base)},
		{Text: process.Name, To: base.Process(process.Name)},
		{Text: fmt.Sprintf("run %d", number), To: base.Run(id)},
	}
	s.serveFile(w, r, v.Dir, filepath.Join(string(v.Dir), id.EvidenceDir(trigger), name), name, breadcrumbs)
}

// evidenceFile is a file in an evidence bundle. Files that help diagnose a hang have a title
// and are previewed on the run page.
type evidenceFile struct {
	web.Link
	Title, Head string
}

var evidenceTitles = map[string]string{
	"reason.txt": "Reason", "capture.txt": "Output of the capture command",
	"procs.txt": "Processes, stacks and open files", "sockets.txt": "Sockets",
}

// evidenceFiles returns the files in a bundle, with reason.txt first.
func evidenceFiles(r *http.Request, dir task.Dir, id task.RunID, trigger string) (files []evidenceFile) {
	bundleDir, err := openDir(r, dir, filepath.Join(string(dir), id.EvidenceDir(trigger)))
	if err != nil {
		return nil // removed to free space for newer evidence
	}
	defer bundleDir.Close()
	names, _ := safefile.Names(bundleDir) // on error, list no files
	slices.Sort(names)
	for _, name := range names {
		file := evidenceFile{Link: web.Link{Text: name, To: fmt.Sprintf("%s/evidence/%s/%s", urlOf(dir).Run(id), url.PathEscape(trigger), url.PathEscape(name))}}
		file.Title = evidenceTitles[name]
		if file.Title != "" {
			file.Head = readHead(r, bundleDir, name)
		}
		pos := len(files)
		if name == "reason.txt" {
			pos = 0
		}
		files = slices.Insert(files, pos, file)
	}
	return files
}

// readHead returns the beginning of a file, or "" if it is unreadable. The file's own page
// shows the error.
func readHead(r *http.Request, dir *os.File, name string) string {
	f, err := safefile.OpenIn(dir, name)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !mayRead(r)(info) {
		return ""
	}
	const maxSize = 32 << 10
	text, _ := io.ReadAll(io.LimitReader(f, maxSize))
	if len(text) == maxSize {
		return string(text) + "…"
	}
	return string(text)
}
