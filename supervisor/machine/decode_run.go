package machine

import (
	"math"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// decodeRun is a fast path for the records that make up most of a long journal: forking,
// started and ended. It accepts only the exact form that Encode produces; ok is false for
// anything else, which is left to encoding/json.
//
// With encoding/json alone, replaying a journal takes four times as long (100,000 records: 0.7
// s instead of 0.2 s), and dewar reads the journal of each task that it shows.
func decodeRun(payload []byte) (e Entry, ok bool) {
	sc := scanner{text: string(payload)}
	kind := sc.string(`{"type":`)
	if kind != "forking" && kind != "started" && kind != "ended" {
		return Entry{}, false
	}
	e.Seq = uint64(sc.number(`,"seq":`))
	e.At.Wall = sc.number(`,"wall":`)
	e.At.Boot = sc.number(`,"boot":`)
	id := task.RunID{Process: sc.string(`,"process":`), Run: int(sc.number(`,"run":`))}
	switch kind {
	case "forking":
		e.Record = Forking{id}
	case "started":
		e.Record = Started{RunID: id, Pid: int(sc.number(`,"pid":`)), Start: sc.number(`,"start":`), At: sc.instant()}
	case "ended":
		// Clone the state, which is stored with the run and would otherwise pin the whole
		// payload.
		r := Ended{RunID: id, State: RunState(strings.Clone(sc.string(`,"state":`)))}
		if sc.has(`,"exit":`) {
			exit := int(sc.number(`,"exit":`))
			r.Exit = &exit
		}
		if sc.has(`,"signal":`) {
			r.Signal = int(sc.number(`,"signal":`))
		}
		r.At = sc.instant()
		r.Rusage = Rusage{User: sc.number(`,"rusage":{"user":`), System: sc.number(`,"system":`), MaxRSS: sc.number(`,"maxrss":`)}
		sc.skip("}")
		if sc.has(`,"tail":`) {
			r.Tail = sc.string(`,"tail":`)
		}
		e.Record = r
	}
	return e, e.Record != nil && !sc.failed && sc.text == "}"
}

// scanner holds the unread part of a payload. Its methods take the literal text that must precede
// a value. On unexpected input they set failed and continue, so that the caller checks only once.
type scanner struct {
	text   string
	failed bool
}

func (sc *scanner) has(name string) bool { return strings.HasPrefix(sc.text, name) }

func (sc *scanner) skip(name string) {
	rest, found := strings.CutPrefix(sc.text, name)
	sc.text = rest
	sc.failed = sc.failed || !found
}

func (sc *scanner) number(name string) int64 {
	sc.skip(name)
	var n uint64
	digits := 0
	for digits < len(sc.text) && '0' <= sc.text[digits] && sc.text[digits] <= '9' {
		n = 10*n + uint64(sc.text[digits]-'0')
		digits++
	}
	sc.text = sc.text[digits:]
	overflow := digits > 19 || n > math.MaxInt64
	if digits == 0 || overflow {
		sc.failed = true
	}
	return int64(n)
}

// string reads a string. The escapes that Encode writes mean the same in Go.
func (sc *scanner) string(name string) string {
	sc.skip(name)
	quoted, _ := strconv.QuotedPrefix(sc.text)
	s, err := strconv.Unquote(quoted)
	sc.failed = sc.failed || err != nil
	sc.text = sc.text[len(quoted):]
	return s
}

func (sc *scanner) instant() Instant {
	at := Instant{Boot: sc.number(`,"at":{"boot":`), Wall: sc.number(`,"wall":`)}
	sc.skip("}")
	return at
}
