package observer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// TextFile is a file of lines, which can be read at any place. The time that this takes does not
// depend on the length of the file.
type TextFile struct {
	*DatedLog
	Inode uint64 // see Line
	Older uint64 // of a log: the file that was full before this one was begun; 0: there is none
	Newer uint64 // of a log: the file that was begun when this one was full; 0: this is the newest
	first Line   // what all its lines have in common
}

// window and glance are how many bytes before and after a place are read, to show it and to find the
// line around it. Longer lines are cut there.
const window, glance = 256 << 10, 8 << 10

// searchBlock is how many bytes a search reads at once. They fit into a processor's cache.
const searchBlock = 128 << 10

// NewTextFile returns a file that is no log. Its lines are Undated.
func NewTextFile(f *os.File) (*TextFile, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return &TextFile{DatedLog: &DatedLog{File: f}, Inode: info.Sys().(*syscall.Stat_t).Ino, first: Line{Undated: true}}, nil
}

// OpenLogFile opens the file of a run's log that has this inode, or with 0 the newest. The error is
// fs.ErrNotExist (errors.Is) if there is no such file: it may have been removed by rotation.
func OpenLogFile(dir task.Dir, id task.RunID, s Stream, inode uint64) (*TextFile, error) {
	d, err := safefile.OpenDir(string(dir), dir.Logs(id))
	if err != nil {
		return nil, fmt.Errorf("open the log of %s: %w", id, err)
	}
	l := logFile{dir: d, stream: s}
	f, err := l.open(inode)
	if err != nil {
		return nil, fmt.Errorf("open the log of %s: %w", id, errors.Join(err, d.Close()))
	}
	status, statusErr := client.ReadStatus(dir, id)
	f.first = Line{RunID: id, Stream: s, Undated: statusErr == nil && !status.Times && f.index == nil}
	return f, d.Close()
}

func (l *logFile) open(inode uint64) (*TextFile, error) {
	numbers, err := l.numbers()
	if err != nil {
		return nil, err
	}
	inodes := make([]uint64, len(numbers))
	for i, n := range numbers {
		if st, err := l.stat(n); err == nil { // otherwise it was just renamed or removed
			inodes[i] = st.Ino
		}
	}
	at := slices.Index(inodes, inode)
	if inode == 0 {
		at = 0
	}
	if at < 0 || at >= len(numbers) {
		return nil, fs.ErrNotExist
	}
	if l.file, err = safefile.OpenIn(l.dir, numbered(l.stream, numbers[at])); err != nil {
		return nil, err
	}
	dated, err := l.dated()
	if err != nil {
		return nil, errors.Join(err, l.file.Close())
	}
	f := &TextFile{DatedLog: dated, Inode: inodes[at]}
	if at > 0 {
		f.Newer = inodes[at-1]
	}
	if at+1 < len(inodes) {
		f.Older = inodes[at+1]
	}
	return f, nil
}

// IsLog says that the file is a log, to which a process writes.
func (f *TextFile) IsLog() bool { return f.first.Process != "" }

// Around returns the line to which the byte at an offset belongs, with up to so many lines before
// it, and after it. An offset beyond the end is that of the last line.
func (f *TextFile) Around(offset int64, before, after int) ([]Line, error) {
	return f.around(offset, before, after, window)
}

func (f *TextFile) around(offset int64, before, after int, most int64) ([]Line, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	offset = max(0, min(offset, info.Size()-1))
	from := max(0, offset-most)
	text := make([]byte, min(offset+most, info.Size())-from)
	n, err := f.ReadAt(text, from)
	if err != nil && err != io.EOF { // it was truncated meanwhile
		return nil, fmt.Errorf("read the log: %w", err)
	}
	text = text[:n]
	if from > 0 { // it begins within a line
		_, rest, found := bytes.Cut(text, []byte("\n"))
		if found && from+int64(n-len(rest)) <= offset {
			from, text = from+int64(n-len(rest)), rest
		}
	}
	begin, end := linesAround(text, int(offset-from), before, after)
	first := f.first
	first.Offset = from + int64(begin)
	return f.lines(first, text[begin:end])
}

// linesAround returns the bounds of the line that has the byte at an index, with up to so many lines
// before it and after it.
func linesAround(text []byte, at, before, after int) (begin, end int) {
	at = max(0, min(at, len(text)-1))
	begin = bytes.LastIndexByte(text[:at], '\n') + 1
	for ; before > 0 && begin > 0; before-- {
		begin = bytes.LastIndexByte(text[:begin-1], '\n') + 1
	}
	end = at
	for line := range bytes.Lines(text[at:]) {
		if end, after = end+len(line), after-1; after < 0 {
			break
		}
	}
	return begin, end
}

// Find returns up to most lines that contain text, from an offset on. next is where to go on, and
// negative at the end of the file. If ctx ends before, the lines that were found so far are
// returned, without an error.
func (f *TextFile) Find(ctx context.Context, text string, from int64, most int) (found []Line, next int64, err error) {
	if text == "" {
		return nil, -1, nil
	}
	buf, wanted := make([]byte, searchBlock+len(text)-1), newLiteral(text, false)
	for {
		n, err := f.ReadAt(buf, from)
		if err != nil && err != io.EOF {
			return found, from, fmt.Errorf("read the log: %w", err)
		}
		end := err == io.EOF
		for part, at := buf[:n], from; ; {
			i := wanted.index(part)
			if i < 0 {
				break
			}
			line, err := f.around(at+int64(i), 0, 0, glance)
			if err != nil || len(line) == 0 {
				return found, -1, err
			}
			if n := len(found); n == 0 || found[n-1].Offset != line[0].Offset {
				found = append(found, line[0])
			}
			// What follows in the same line is not found once more.
			past := i + len(text)
			if rest := bytes.IndexByte(part[past:], '\n'); rest >= 0 {
				past += rest + 1
			}
			part, at = part[past:], at+int64(past)
			if len(found) == most {
				return found, at, nil
			}
		}
		switch {
		case end:
			return found, -1, nil
		case ctx.Err() != nil:
			return found, from, nil
		}
		from += int64(n - len(text) + 1) // text may be on both sides
	}
}

// lines splits text, which begins at first.Offset, into lines that are like first but for their time,
// place and text.
func (d *DatedLog) lines(first Line, text []byte) (all []Line, err error) {
	info, err := d.Stat()
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	first.Inode = info.Sys().(*syscall.Stat_t).Ino
	all = make([]Line, 0, bytes.Count(text, []byte("\n"))+1)
	for line := range bytes.Lines(text) {
		first.At, first.Text = info.ModTime(), string(bytes.TrimRight(line, "\r\n"))
		all = append(all, first)
		first.Offset += int64(len(line))
	}
	return all, d.date(all)
}
