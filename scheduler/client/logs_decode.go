package client

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// logBatchDecoder decodes the batches of one response.
//
// Two thirds of an encoded line repeat its origin: the instance, task, host, process, run and stream. Decoding
// each distinct origin only once makes "dewar job logs" several times faster; see BenchmarkLogs in
// test/scheduler. A batch that is not spelled as the scheduler spells ordinary lines is left to encoding/json.
type logBatchDecoder struct {
	origins map[string]*v1.LogLine // by their encoded text

	// Consecutive lines often share these.
	lastOriginText string
	lastOrigin     *v1.LogLine
	lastTimeText   string
	lastTime       time.Time

	lastCount int // of the previous batch's lines
}

func (d *logBatchDecoder) decode(encoded string) (*v1.LogBatch, error) {
	var batch v1.LogBatch
	if lines, others, ok := d.cutLines(encoded); ok && json.Unmarshal([]byte("{"+others), &batch) == nil {
		batch.Lines = lines
		return &batch, nil
	}
	batch = v1.LogBatch{}
	return &batch, json.Unmarshal([]byte(encoded), &batch)
}

// cutLines decodes the lines with which a batch begins. others is the text of the remaining fields.
func (d *logBatchDecoder) cutLines(encoded string) (lines []v1.LogLine, others string, ok bool) {
	rest, ok := strings.CutPrefix(encoded, `{"lines":[`)
	if !ok {
		return nil, "", false
	}
	lines = make([]v1.LogLine, 0, d.lastCount+d.lastCount/8) // one line too many would double it
	for hasMore := true; hasMore; rest, hasMore = strings.CutPrefix(rest, ",") {
		lines = append(lines, v1.LogLine{})
		rest, ok = d.cutLine(rest, &lines[len(lines)-1])
		if !ok {
			return nil, "", false
		}
	}
	d.lastCount = len(lines)
	rest, ok = strings.CutPrefix(rest, "]")
	return lines, strings.TrimPrefix(rest, ","), ok
}

// cutLine decodes {ORIGIN,"line":TEXT,"time":TIME} at the start of s. The separators cannot occur within a
// string, where their quotes would be escaped. Any other field makes TEXT or TIME invalid.
func (d *logBatchDecoder) cutLine(s string, line *v1.LogLine) (rest string, ok bool) {
	rest, ok = d.cutOrigin(s)
	if !ok {
		return "", false
	}
	quoted, rest, _ := strings.Cut(rest, `,"time":"`)
	text, err := strconv.Unquote(quoted) // it rejects the escapes that only JSON has
	if err != nil {
		return "", false
	}
	timeText, rest, ok := strings.Cut(rest, `"}`)
	if timeText != d.lastTimeText || timeText == "" {
		at, err := time.Parse(time.RFC3339, timeText)
		if err != nil {
			return "", false
		}
		d.lastTimeText = timeText
		d.lastTime = at
	}
	*line = *d.lastOrigin
	line.Line = text
	line.Time = d.lastTime
	return rest, ok
}

// cutOrigin sets lastOrigin from the line at the start of s, and returns what follows its key "line".
func (d *logBatchDecoder) cutOrigin(s string) (rest string, ok bool) {
	const key = `,"line":`
	const maxOrigins = 10_000 // a follower sees new tasks forever
	if rest, ok := strings.CutPrefix(s, d.lastOriginText); ok && d.lastOrigin != nil && strings.HasPrefix(rest, key) {
		return rest[len(key):], true
	}
	text, rest, ok := strings.Cut(s, key)
	origin := d.origins[text]
	if origin == nil {
		origin = new(v1.LogLine)
		if json.Unmarshal([]byte(text+"}"), origin) != nil {
			return "", false
		}
		if d.origins == nil || len(d.origins) == maxOrigins {
			d.origins = make(map[string]*v1.LogLine)
		}
		d.origins[strings.Clone(text)] = origin // a substring would retain its batch
	}
	d.lastOriginText = text
	d.lastOrigin = origin
	return rest, ok
}
