package pages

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

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/task"
)

// files shows a directory or a file of the sandbox. Links are not followed, so nothing outside of
// the sandbox can be seen.
func (s *Site) files(w http.ResponseWriter, r *http.Request) {
	v, ok := s.view(w, r)
	if !ok {
		return
	}
	at, below := placeOf(v.Dir), strings.Trim(r.PathValue("path"), "/")
	if below != "" && !filepath.IsLocal(below) {
		s.refuse(w, http.StatusNotFound, "There is no such file.")
		return
	}
	path := filepath.Join(v.Dir.Sandbox(), below)
	up := []web.Link{top, {Text: v.ID, To: string(at)}}
	title := "Files of " + v.ID
	if below != "" {
		up, title = append(up, web.Link{Text: "files", To: at.Files()}), web.Printable(below)
		parts := strings.Split(below, "/")
		for i, part := range parts[:len(parts)-1] {
			up = append(up, web.Link{Text: fileName(part), To: at.Files() + escaped(strings.Join(parts[:i+1], "/"))})
		}
	}
	dir, err := openDir(r, v.Dir, path)
	if err != nil {
		s.file(w, r, v.Dir, path, title, up)
		return
	}
	defer dir.Close()
	if info, err := dir.Stat(); err != nil || !access.MayRead(uid(r), info) {
		s.refuse(w, http.StatusForbidden, "You may not read this directory.")
		return
	}
	table, err := entries(dir, at.Files()+escaped(below))
	if err != nil {
		s.refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	s.write(w, "files.html", web.Page{Title: title, Up: up, Body: table.WithoutEmpty()})
}

// openDir opens a directory below that of a task, if the user may enter all on the way.
func openDir(r *http.Request, dir task.Dir, path string) (*os.File, error) {
	return safefile.OpenDirIf(string(dir), path, func(info fs.FileInfo) bool { return access.MayEnter(uid(r), info) })
}

// openFile opens a file likewise.
func openFile(r *http.Request, dir task.Dir, path string) (*os.File, error) {
	in, err := openDir(r, dir, filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return safefile.OpenIn(in, filepath.Base(path))
}

// escaped returns a path as it is written in an address, with a slash at its end unless it is empty.
func escaped(path string) string {
	if path == "" {
		return ""
	}
	parts := strings.Split(path, "/")
	for i, part := range parts {
		parts[i] = url.PathEscape(part)
	}
	return strings.Join(parts, "/") + "/"
}

// entries lists a directory, whose address is at. There is no room for thousands of files.
func entries(dir *os.File, at string) (web.Table, error) {
	const most = 2000
	names, err := safefile.Names(dir)
	if err != nil {
		return web.Table{}, err
	}
	slices.Sort(names)
	t := web.Table{Head: []string{"NAME", "SIZE", "CHANGED", ""}}
	for _, name := range names[:min(len(names), most)] {
		var st unix.Stat_t
		if unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil {
			continue // it was removed meanwhile
		}
		row := web.Cells(fileName(name), "", time.Unix(st.Mtim.Unix()).Format(time.DateTime), "")
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFDIR:
			row[0].Text, row[0].To = row[0].Text+"/", at+url.PathEscape(name)+"/"
		case unix.S_IFREG:
			row[0].To, row[1].Text = at+url.PathEscape(name), show.Size(st.Size)
		case unix.S_IFLNK:
			row[3].Text = "a link, which is not followed"
		default:
			row[3].Text = "a special file"
		}
		t.Rows = append(t.Rows, row)
	}
	if more := len(names) - most; more > 0 {
		t.Rows = append(t.Rows, web.Cells("…", "", "", fmt.Sprintf("%d more are not shown", more)))
	}
	return t, nil
}

// fileName returns a name as it is shown. Of a long one the middle is left out, so that the columns
// beside it are seen.
func fileName(name string) string {
	const half = 40
	if letters := []rune(name); len(letters) > 2*half {
		name = string(letters[:half]) + "…" + string(letters[len(letters)-half:])
	}
	return web.Printable(name)
}

// file shows or sends a file below a task's directory.
func (s *Site) file(w http.ResponseWriter, r *http.Request, dir task.Dir, path, title string, up []web.Link) {
	f, err := openFile(r, dir, path)
	if err != nil {
		s.refuse(w, http.StatusNotFound, "This file cannot be read: "+cause(err))
		return
	}
	text, err := observer.NewTextFile(f)
	if err != nil {
		_ = f.Close() // it was only looked at
		s.refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer text.Close()
	s.text(w, r, text, title, up, "")
}

// cause returns an error without the path, which is in the address of the page.
func cause(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err.Error() + "."
	}
	return err.Error() + "."
}

// evidence shows a file that was saved about a run.
func (s *Site) evidence(w http.ResponseWriter, r *http.Request) {
	v, process, ok := s.findProcess(w, r)
	if !ok {
		return
	}
	number, err := strconv.Atoi(r.PathValue("run"))
	why, name := r.PathValue("why"), r.PathValue("file")
	if err != nil || strings.Contains(why+name, "/") || strings.HasPrefix(why, ".") || strings.HasPrefix(name, ".") {
		s.refuse(w, http.StatusNotFound, "There is no such evidence.")
		return
	}
	at, id := placeOf(v.Dir), task.RunID{Process: process.Name, Run: number}
	up := []web.Link{top, {Text: v.ID, To: string(at)}, {Text: process.Name, To: at.Process(process.Name)}, {Text: fmt.Sprintf("run %d", number), To: at.Run(id)}}
	s.file(w, r, v.Dir, filepath.Join(string(v.Dir), id.EvidenceDir(why), name), name, up)
}

// evidenceFile is a file of a bundle. Those that tell why a process hangs have a title, and their
// beginning is shown with the run.
type evidenceFile struct {
	web.Link
	Title, Head string
}

var evidenceTitles = map[string]string{
	"reason.txt": "What happened", "capture.txt": "Output of the capture command",
	"procs.txt": "Processes, stacks and open files", "sockets.txt": "Sockets",
}

// evidenceFiles returns the files of a bundle, the reason first.
func evidenceFiles(r *http.Request, dir task.Dir, id task.RunID, why string) (files []evidenceFile) {
	in, err := openDir(r, dir, filepath.Join(string(dir), id.EvidenceDir(why)))
	if err != nil {
		return nil // it was removed to make room for later evidence
	}
	defer in.Close()
	names, _ := safefile.Names(in) // none, likewise
	slices.Sort(names)
	for _, name := range names {
		file := evidenceFile{Link: web.Link{Text: name, To: fmt.Sprintf("%s/evidence/%s/%s", placeOf(dir).Run(id), url.PathEscape(why), url.PathEscape(name))}}
		if file.Title = evidenceTitles[name]; file.Title != "" {
			file.Head = head(r, in, name)
		}
		at := len(files)
		if name == "reason.txt" {
			at = 0
		}
		files = slices.Insert(files, at, file)
	}
	return files
}

// head returns the beginning of a file. If that cannot be read it is empty, and the file's page says why.
func head(r *http.Request, in *os.File, name string) string {
	f, err := safefile.OpenIn(in, name)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !mayRead(r)(info) {
		return ""
	}
	const most = 32 << 10
	text, _ := io.ReadAll(io.LimitReader(f, most))
	if len(text) == most {
		return string(text) + "…"
	}
	return string(text)
}
