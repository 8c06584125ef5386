package protocol

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
)

// A frame consists of its length (of what follows, 4 bytes, big endian) and its fields,
// each terminated by a NUL. The first field is the frame's type.
const (
	frameHeaderSize = 4
	// MaxFrame is the maximum size of a frame, including its 4-byte length prefix.
	MaxFrame = 4096
)

// Types of the frames that the supervisor sends. The shim responds to them in order.
const (
	RequestHello  = "hello"  // <version>: the supervisor is operational
	RequestSpawn  = "spawn"  // <dir>
	RequestSignal = "signal" // <dir> <number> group|main
	RequestKill   = "kill"   // <dir>
	RequestClear  = "clear"
	RequestSeen   = "seen" // <dir>
	RequestList   = "list"
	RequestEnd    = "end"
	RequestNext   = "next"   // since 1.0; a shim that rejects it treats this supervisor's exit as a failure
	RequestPipes  = "pipes"  // requests the read ends of log pipes, now and on each spawn; a shim that rejects it has no pipes whose content could be lost
	RequestRotate = "rotate" // <dir> stdout|stderr <urgent>
)

// UnknownRequest is the message with which every shim rejects a request that it does not know.
const UnknownRequest = "unknown request"

// Types of the frames that the shim sends.
const (
	FrameHello    = "hello"  // <version> <shim pid> <shim start> <supervisor pid>: starts a list
	FrameRun      = "run"    // <dir> <state> <pid>: part of a list
	FrameOrphans  = "strays" // <number>: part of a list
	FrameListEnd  = "listed" // ends a list
	FrameOK       = "ok"     // the request succeeded
	FrameRejected = "no"     // <message>: the request was rejected
	FrameEvent    = "bell"   // <kind> [<dir>]
	FramePipes    = "pipes"  // <dir>, with two descriptors: the read ends of its stdout and stderr
)

// Kinds of notifications (frames of type FrameEvent).
const (
	EventStarted  = "started"  // <dir>: its command was executed
	EventReady    = "ready"    // <dir>: READY=1
	EventEnded    = "ended"    // <dir>: its status is final
	EventEmptied  = "emptied"  // <dir>: its remaining descendants have exited
	EventCleared  = "cleared"  // the task has no live processes
	EventShutdown = "shutdown" // the task must stop; the shutdown file exists, unless the disk is full
	EventList     = "list"     // notifications were dropped: request a list
)

// AppendFrame appends one frame.
func AppendFrame(b []byte, fields ...string) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0)
	for _, f := range fields {
		b = append(b, f...)
		b = append(b, 0)
	}
	n := len(b) - start - frameHeaderSize
	binary.BigEndian.PutUint32(b[start:], uint32(n))
	return b
}

// CutFrame returns the body of the first frame in b, without the length prefix, and the size of
// the whole frame. The size is 0 if the frame is incomplete. An invalid length or an
// unterminated last field is an error, after which the stream cannot be parsed.
func CutFrame(b []byte) (body []byte, size int, err error) {
	if len(b) < frameHeaderSize {
		return nil, 0, nil
	}
	n := binary.BigEndian.Uint32(b)
	if n == 0 || n > MaxFrame-frameHeaderSize {
		return nil, 0, errors.New("invalid frame length " + strconv.FormatUint(uint64(n), 10) + ": expected 1 to " + strconv.Itoa(MaxFrame-frameHeaderSize) + " bytes")
	}
	size = frameHeaderSize + int(n)
	if len(b) < size {
		return nil, 0, nil
	}
	if b[size-1] != 0 {
		return nil, 0, errors.New("unterminated last field in frame")
	}
	return b[frameHeaderSize:size], size, nil
}

// CutField splits the first field off a frame's body. After the last field it returns nil.
func CutField(body []byte) (field, rest []byte) {
	field, rest, found := bytes.Cut(body, []byte{0})
	if !found {
		return nil, nil
	}
	return field, rest
}

// TruncateMessage shortens a message that may quote long input, so that it fits in a frame and
// in a status file.
func TruncateMessage(msg string) string {
	const maxLen = 1000
	return msg[:min(len(msg), maxLen)]
}
