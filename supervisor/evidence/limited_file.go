package evidence

import (
	"fmt"
	"os"
)

// limitedFile is one file of a bundle with a maximum size. What exceeds it is dropped, and the
// file then ends with cutOff. The writer gets no error for that.
type limitedFile struct {
	file *os.File
	left int
	cut  bool
	err  error // the first one
}

const cutOff = "\n(cut off here)\n"

// newLimitedFile makes a file in a directory to which only we write.
func newLimitedFile(path string, most int) (*limitedFile, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return nil, fmt.Errorf("make a file of evidence: %w", err)
	}
	return &limitedFile{file: f, left: most - len(cutOff)}, nil
}

func (s *limitedFile) Write(b []byte) (int, error) {
	if s.cut || s.err != nil || len(b) == 0 {
		return len(b), s.err
	}
	text := b[:min(len(b), s.left)]
	if s.left -= len(text); len(text) < len(b) {
		s.cut = true
		text = append(append([]byte(nil), text...), cutOff...)
	}
	_, s.err = s.file.Write(text)
	return len(b), s.err
}

// full says that the file accepts no more text.
func (s *limitedFile) full() bool { return s.cut || s.err != nil }

func (s *limitedFile) printf(format string, args ...any) {
	fmt.Fprintf(s, format, args...) // close returns its error
}

// close returns the first error there was.
func (s *limitedFile) close() error {
	if err := s.file.Close(); s.err == nil {
		s.err = err
	}
	return s.err
}

// write writes one file, cut off at most bytes.
func write(path string, most int, text []byte) error {
	s, err := newLimitedFile(path, most)
	if err != nil {
		return err
	}
	_, _ = s.Write(text) // close returns its error
	return s.close()
}
