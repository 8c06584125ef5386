package machine

import (
	"bytes"
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// decodeFast decodes the records that make up most of a long journal, which are about probes and
// restarts. dewar reads the journal of each task that it shows, and with decodeJSON alone, that
// takes over five times as long for a service with a check.
//
// It accepts only the fields that it knows, in the order in which Encode writes them. ok is false
// for anything else, which is left to decodeJSON. So a new field is never lost, but makes its
// records slow until it is added here; TestDecodeFastKnowsEveryField fails meanwhile.
func decodeFast(payload []byte) (e Entry, ok bool) {
	sc := scanner{data: payload}
	kind := sc.string(`{"type":`)
	e.Seq = uint64(sc.number(`,"seq":`))
	e.At.Wall = sc.number(`,"wall":`)
	e.At.Boot = sc.number(`,"boot":`)
	switch kind {
	case "answered":
		e.Record = scanProbed(&sc)
	case "forking":
		e.Record = Forking{scanRunID(&sc)}
	case "started":
		e.Record = scanStarted(&sc)
	case "ended":
		e.Record = scanEnded(&sc)
	default:
		return Entry{}, false
	}
	sc.expect("}")
	return e, sc.succeeded()
}

func scanRunID(sc *scanner) task.RunID {
	var id task.RunID
	id.Process = sc.string(`,"process":`)
	id.Run = int(sc.number(`,"run":`))
	return id
}

func scanInstant(sc *scanner, prefix string) Instant {
	var at Instant
	sc.expect(prefix)
	at.Boot = sc.number(`{"boot":`)
	at.Wall = sc.number(`,"wall":`)
	sc.expect("}")
	return at
}

func scanStarted(sc *scanner) Started {
	r := Started{RunID: scanRunID(sc)}
	r.Pid = int(sc.number(`,"pid":`))
	r.Start = sc.number(`,"start":`)
	r.At = scanInstant(sc, `,"at":`)
	return r
}

// scanEnded does not know the field OOM, which is rare.
func scanEnded(sc *scanner) Ended {
	r := Ended{RunID: scanRunID(sc)}
	r.State = RunState(sc.string(`,"state":`))
	if sc.accept(`,"exit":`) {
		exit := int(sc.readNumber())
		r.Exit = &exit
	}
	r.Signal = int(sc.optionalNumber(`,"signal":`))
	r.Core = sc.accept(`,"core":true`)
	r.Reason = sc.optionalString(`,"reason":`)
	r.At = scanInstant(sc, `,"at":`)
	r.Rusage.User = sc.number(`,"rusage":{"user":`)
	r.Rusage.System = sc.number(`,"system":`)
	r.Rusage.MaxRSS = sc.number(`,"maxrss":`)
	sc.expect("}")
	r.Tail = sc.optionalString(`,"tail":`)
	r.Orphans = int(sc.optionalNumber(`,"left":`))
	r.StdoutTail = sc.optionalString(`,"stdout_tail":`)
	r.Lingered = sc.accept(`,"lingered":true`)
	r.MayRetry = sc.accept(`,"may_retry":true`)
	return r
}

func scanProbed(sc *scanner) Probed {
	var r Probed
	r.Process = sc.optionalString(`,"process":`)
	r.Check = sc.string(`,"check":`)
	r.Run = int(sc.number(`,"run":`))
	sc.expect(`,"state":`)
	r.State = scanJudgeState(sc)
	r.Why = sc.optionalString(`,"why":`)
	sc.expect(`,"answers":`)
	r.Results = scanProbeResults(sc)
	r.Suspended = sc.accept(`,"suspended":true`)
	return r
}

// scanJudgeState reads an object whose fields are all optional, so that any can be the first.
func scanJudgeState(sc *scanner) judge.State {
	var s judge.State
	sc.expect("{")
	if sc.accept("}") {
		return s
	}
	for {
		switch {
		case sc.accept(`"verdict":`):
			s.Verdict = judge.Verdict(sc.readString())
		case sc.accept(`"attempts":`):
			s.Attempts = int(sc.readNumber())
		case sc.accept(`"successes":`):
			s.Successes = int(sc.readNumber())
		case sc.accept(`"failures":`):
			s.Failures = int(sc.readNumber())
		case sc.accept(`"doubts":`):
			s.Inconclusive = int(sc.readNumber())
		default:
			s.Since = sc.number(`"since":`)
		}
		if !sc.accept(",") {
			sc.expect("}")
			return s
		}
	}
}

// scanProbeResults reads an array of at least one result. Most results differ from the previous one
// only in their times, so the text between those is compared instead of being decoded again.
func scanProbeResults(sc *scanner) []ProbeResult {
	results := make([]ProbeResult, 0, resultBatchSize)
	var r ProbeResult
	var outcomeText []byte // what scanOutcome has last read into r
	sc.expect("[")
	for {
		r.At = scanInstant(sc, `{"at":`)
		start := sc.pos
		if len(results) > 0 && bytes.HasPrefix(sc.data[start:], outcomeText) {
			sc.pos += len(outcomeText)
		} else {
			scanOutcome(sc, &r)
			outcomeText = sc.data[start:sc.pos]
		}
		r.Latency = sc.readNumber()
		r.Missed = int(sc.optionalNumber(`,"missed":`))
		sc.expect("}")
		results = append(results, r)
		if sc.failed || !sc.accept(",") {
			sc.expect("]")
			return slices.Concat(results) // a copy of the exact size, so that results stays on the stack
		}
	}
}

// scanOutcome reads everything between the time of a result and the value of its latency.
func scanOutcome(sc *scanner, r *ProbeResult) {
	r.Outcome = judge.Outcome(sc.string(`,"outcome":`))
	r.Phase = sc.optionalString(`,"phase":`)
	r.Reason = sc.optionalString(`,"reason":`)
	r.Excerpt = sc.optionalString(`,"excerpt":`)
	r.Code = int(sc.optionalNumber(`,"code":`))
	sc.expect(`,"latency":`)
}
