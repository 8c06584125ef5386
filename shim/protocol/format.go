package protocol

import (
	"bytes"
	"errors"
	"strconv"
)

// Version is the version of the protocol and of both file formats. A reader accepts only
// files and greetings of exactly this version. It skips unknown keys, so that keys can be
// added without a new version.
const Version = 1

// Names of the files in a task directory that the shim creates or reads.
const (
	LockName          = "shim.lock"
	SockName          = "shim.sock"
	ShutdownName      = "shutdown"
	FailingName       = "brain-failing"
	SupervisorLogName = "brain.log"
	ConsoleName       = "console" // the shim's stdout and stderr, if they are redirected
	SpecName          = "spec"
	StatusName        = "status"
)

// Exit codes of the shim.
const (
	ExitDone   = 0
	ExitHeld   = 5   // another shim holds the task's lock
	ExitMisuse = 100 // usage error: do not retry
	ExitSystem = 111 // system error: a retry may succeed
)

// AppendField appends "key=value" and a NUL. The format cannot represent a NUL in the
// value, so that becomes a space.
func AppendField(b []byte, key, value string) []byte {
	b = append(b, key...)
	b = append(b, '=')
	for i := 0; i < len(value); i++ {
		c := value[i]
		if c == 0 {
			c = ' '
		}
		b = append(b, c)
	}
	return append(b, 0)
}

// AppendInt appends "key=number" and a NUL.
func AppendInt(b []byte, key string, value int64) []byte {
	b = append(b, key...)
	b = append(b, '=')
	b = strconv.AppendInt(b, value, 10)
	return append(b, 0)
}

// EachField calls fn for every field of b in order, and stops at the first error that fn
// returns. The slices alias b; the byte after a value is its NUL. Empty fields are padding and
// are skipped. A field without a NUL or without a key is an error: the file is truncated or in
// another format.
func EachField(b []byte, fn func(key, value []byte) error) error {
	for len(b) > 0 {
		end := bytes.IndexByte(b, 0)
		if end == 0 {
			b = b[1:]
			continue
		}
		if end < 0 {
			return errors.New("the last field is truncated")
		}
		eq := bytes.IndexByte(b[:end], '=')
		if eq <= 0 {
			return errors.New("not a list of key=value fields")
		}
		if err := fn(b[:eq], b[eq+1:end]); err != nil {
			return err
		}
		b = b[end+1:]
	}
	return nil
}

func invalidNumberError(key, value []byte) error {
	const maxLen = 80
	if len(value) > maxLen {
		value = value[:maxLen]
	}
	return errors.New("invalid " + string(key) + " " + strconv.Quote(string(value)) + ": expected a number")
}

// envelope verifies that a file starts with its version and ends with end=1.
type envelope struct {
	hasVersion bool
	hasEnd     bool
}

// consume checks the next field and reports whether it was version or end.
func (e *envelope) consume(key, value []byte) (bool, error) {
	if e.hasEnd {
		return false, errors.New("unexpected fields after the end marker")
	}
	switch {
	case !e.hasVersion && string(key) != "version":
		return false, errors.New("missing version field")
	case string(key) == "version":
		e.hasVersion = true
		if v, err := parseNumber(key, value); err != nil {
			return true, err
		} else if v != Version {
			return true, errors.New("unsupported version " + strconv.FormatInt(v, 10) + ": expected " + strconv.Itoa(Version))
		}
		return true, nil
	case string(key) == "end":
		e.hasEnd = true
		return true, nil
	}
	return false, nil
}

// check returns an error if the file is empty or truncated. Call it after the last field.
func (e *envelope) check() error {
	if !e.hasVersion {
		return errors.New("file is empty")
	}
	if !e.hasEnd {
		return errors.New("file is truncated")
	}
	return nil
}
