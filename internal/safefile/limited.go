package safefile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/text"
)

// MaxConfigSize is the maximum size in bytes of a file with settings, tokens, credentials or
// CA certificates.
const MaxConfigSize = 4 << 20

// writerTimeout is how long OpenInput waits for a process to open a named pipe for writing.
const writerTimeout = 10 * time.Second

// ReadLimited is os.ReadFile for a path that a user has given. The path may be a link, pipe or
// device, such as /dev/stdin. It returns a *fs.PathError if the file has more than limit bytes,
// or is a named pipe that no process opens for writing.
func ReadLimited(path string, limit int64) ([]byte, error) {
	f, err := OpenInput(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAllLimited(f, limit)
}

// ReadText reads a file of up to MaxConfigSize bytes like ReadLimited, and converts it with
// text.Decode. The error is a *fs.PathError.
func ReadText(path string) (string, error) {
	data, err := ReadLimited(path, MaxConfigSize)
	if err != nil {
		return "", err
	}
	decoded, err := text.Decode(data)
	if err != nil {
		return "", &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return decoded, nil
}

// ReadPEM is ReadText for certificates and keys. It accepts bytes that are not text, such as a final
// NUL, because PEM allows anything outside its blocks.
func ReadPEM(path string) ([]byte, error) {
	data, err := ReadLimited(path, MaxConfigSize)
	if err != nil {
		return nil, err
	}
	decoded, _ := text.Decode(data) // the text is complete even with an error
	return []byte(decoded), nil
}

// ReadAllLimited reads an open file to its end. It returns a *fs.PathError if there are more
// than limit bytes, which must be a whole number of MiB.
func ReadAllLimited(f *os.File, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(data)) > limit {
		return nil, &fs.PathError{Op: "read", Path: f.Name(), Err: fmt.Errorf("file is too large (limit %d MiB)", limit>>20)}
	}
	return data, err
}

// OpenInput is os.Open, except that it does not wait forever for the writer of a named pipe.
func OpenInput(path string) (*os.File, error) { return openInput(path, writerTimeout) }

func openInput(path string, timeout time.Duration) (*os.File, error) {
	if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return os.Open(path)
	}
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	f := os.NewFile(uintptr(fd), path)
	if err := awaitWriter(fd, time.Now().Add(timeout)); err != nil {
		return nil, errors.Join(&fs.PathError{Op: "open", Path: path, Err: err}, f.Close())
	}
	return f, nil
}

// awaitWriter waits until a nonblocking pipe has data or has been closed by its writer. A writer
// that is still silent at the deadline is not an error.
func awaitWriter(fd int, deadline time.Time) error {
	for time.Now().Before(deadline) {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Until(deadline).Milliseconds())+1)
		if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
	// tee(2) distinguishes an idle writer (EAGAIN) from none (0) without consuming data.
	var scratch [2]int
	if err := unix.Pipe2(scratch[:], unix.O_CLOEXEC); err != nil {
		return err
	}
	defer unix.Close(scratch[0])
	defer unix.Close(scratch[1])
	if n, err := unix.Tee(fd, scratch[1], 1, unix.SPLICE_F_NONBLOCK); n == 0 && err == nil {
		return errors.New("no process is writing to this named pipe")
	}
	return nil
}
