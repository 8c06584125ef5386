package shim

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
)

// A frame consists of its length (of what follows, 4 bytes, big endian) and its fields,
// each terminated by a NUL. The first field is the frame's type.
const (
	frameHead = 4
	// MaxFrame is the length of the longest frame that either side accepts, including the 4
	// bytes of its length.
	MaxFrame = 4096
)

// Types of the frames from the supervisor. These are requests, which the shim answers in
// order.
const (
	AskHello  = "hello"  // <version>: the supervisor works
	AskSpawn  = "spawn"  // <dir>
	AskSignal = "signal" // <dir> <number> group|main
	AskKill   = "kill"   // <dir>
	AskClear  = "clear"
	AskSeen   = "seen" // <dir>
	AskList   = "list"
	AskEnd    = "end"
	AskNext   = "next"  // since 1.0; a shim that refuses it treats the end of this supervisor as a failure
	AskPipes  = "pipes" // asks for the read ends of log pipes, now and with each spawn; a shim that refuses it has no pipes whose content could be lost
)

// Types of the frames from the shim.
const (
	SayHello   = "hello"  // <version> <shim pid> <shim start> <brain pid>: begins a list
	SayRun     = "run"    // <dir> <state> <pid>: part of a list
	SayOrphans = "strays" // <number>: part of a list
	SayListed  = "listed" // ends a list
	SayOK      = "ok"     // answers a request
	SayNo      = "no"     // <sentence>: answers a request
	SayEvent   = "bell"   // <kind> [<dir>]
	SayPipes   = "pipes"  // <dir>, with two descriptors: the read ends of its stdout and stderr
)

// Kinds of notifications (frames of type SayEvent).
const (
	EventStarted  = "started"  // <dir>: its command was executed
	EventReady    = "ready"    // <dir>: READY=1
	EventEnded    = "ended"    // <dir>: its status is final
	EventEmptied  = "emptied"  // <dir>: the descendants that it had left are gone
	EventCleared  = "cleared"  // nothing of the task lives
	EventShutdown = "shutdown" // the file shutdown exists
	EventList     = "list"     // notifications were dropped: ask for a list
)

// AppendFrame appends one frame.
func AppendFrame(b []byte, fields ...string) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	for _, f := range fields {
		b = append(b, f...)
		b = append(b, 0)
	}
	n := len(b) - start - frameHead
	binary.BigEndian.PutUint32(b[start:], uint32(n))
	return b
}

// CutFrame returns the body of the frame at the beginning of b, without its length, and the
// size of the whole frame. The size is 0 if b holds only a part of the frame. An impossible
// length, or a last field without a NUL, is an error: nothing after it can be parsed.
func CutFrame(b []byte) (body []byte, size int, err error) {
	if len(b) < frameHead {
		return nil, 0, nil
	}
	n := binary.BigEndian.Uint32(b)
	if n == 0 || n > MaxFrame-frameHead {
		return nil, 0, errors.New("a frame of " + strconv.FormatUint(uint64(n), 10) + " bytes, where 1 to " + strconv.Itoa(MaxFrame-frameHead) + " are allowed")
	}
	size = frameHead + int(n)
	if len(b) < size {
		return nil, 0, nil
	}
	if b[size-1] != 0 {
		return nil, 0, errors.New("a frame whose last field is not ended")
	}
	return b[frameHead:size], size, nil
}

// CutField splits the first field off a frame's body. After the last field it returns nil.
func CutField(body []byte) (field, rest []byte) {
	field, rest, found := bytes.Cut(body, []byte{0})
	if !found {
		return nil, nil
	}
	return field, rest
}
