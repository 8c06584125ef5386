package shim

import (
	"bytes"
	"errors"
	"strconv"
)

// Version is the version of the protocol and of both file formats. A reader accepts only
// files and greetings of exactly this version. It skips unknown keys, so that keys can be
// added without a new version.
const Version = 1

// Names in a task's directory that the shim creates or reads.
const (
	LockName          = "shim.lock"
	SockName          = "shim.sock"
	ShutdownName      = "shutdown"
	FailingName       = "brain-failing"
	SupervisorLogName = "brain.log"
	SpecName          = "spec"
	StatusName        = "status"
)

// Exit codes of the shim.
const (
	ExitDone   = 0
	ExitHeld   = 5   // another shim holds the task's lock
	ExitMisuse = 100 // wrong usage: do not try again
	ExitSystem = 111 // an error of the system: trying again may help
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

// EachField calls each for every field of b in order. If each returns an error, EachField
// stops and returns it. The slices point into b; the byte after a value is its NUL. Empty
// fields are padding and are skipped. A field without a NUL or without a key is an error:
// the file was truncated, or is something else.
func EachField(b []byte, each func(key, value []byte) error) error {
	for len(b) > 0 {
		end := bytes.IndexByte(b, 0)
		if end == 0 {
			b = b[1:]
			continue
		}
		if end < 0 {
			return errors.New("the last field is cut off")
		}
		eq := bytes.IndexByte(b[:end], '=')
		if eq <= 0 {
			return errors.New("not a list of key=value fields")
		}
		if err := each(b[:eq], b[eq+1:end]); err != nil {
			return err
		}
		b = b[end+1:]
	}
	return nil
}

func badField(key, value []byte) error {
	const most = 80
	if len(value) > most {
		value = value[:most]
	}
	return errors.New("the field " + string(key) + " is not a number: " + strconv.Quote(string(value)))
}

// ends checks that a file begins with its version and ends with end=1.
type ends struct {
	version bool
	end     bool
}

// see checks the next field, and reports whether it was version or end.
func (e *ends) see(key, value []byte) (bool, error) {
	if e.end {
		return false, errors.New("there are fields after its end")
	}
	switch {
	case !e.version && string(key) != "version":
		return false, errors.New("it does not begin with a version")
	case string(key) == "version":
		e.version = true
		if v, err := parseNumber(key, value); err != nil {
			return true, err
		} else if v != Version {
			return true, errors.New("it is of version " + strconv.FormatInt(v, 10) + ", and this program knows version " + strconv.Itoa(Version))
		}
		return true, nil
	case string(key) == "end":
		e.end = true
		return true, nil
	}
	return false, nil
}

// check is called after the last field.
func (e *ends) check() error {
	if !e.version {
		return errors.New("it is empty")
	}
	if !e.end {
		return errors.New("it is cut off")
	}
	return nil
}
