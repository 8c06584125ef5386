package client

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestLogBatchDecoderEqualsLibrary(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"a", "é😀", "<", "\x00", "\u2028", `\`, `"`, `,`, `"}`, `]`, `,"line":`, `,"time":"`})
	texts := rapid.Map(rapid.SliceOfN(pieces, 0, 4), func(parts []string) string { return strings.Join(parts, "") })
	rarely := rapid.SampledFrom(append(make([]string, 9), "x"))
	lines := rapid.Custom(func(t *rapid.T) v1.LogLine {
		return v1.LogLine{
			Instance: rapid.IntRange(0, 1).Draw(t, "instance"), Process: texts.Draw(t, "process"), Line: texts.Draw(t, "line"),
			Time:   time.Unix(1e9, rapid.Int64Range(0, 1).Draw(t, "time")).UTC(),
			Base64: rarely.Draw(t, "base64"), Ending: rarely.Draw(t, "ending"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		var decoder logBatchDecoder
		for range 3 {
			want := &v1.LogBatch{Lines: rapid.SliceOfN(lines, 1, 4).Draw(t, "lines"), End: rapid.Bool().Draw(t, "end")}
			encoded, err := json.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := decoder.decode(string(encoded)); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: got %+v, %v", encoded, got, err)
			}
			cut := encoded[:rapid.IntRange(0, len(encoded)-1).Draw(t, "cut")]
			if got, err := decoder.decode(string(cut)); err == nil {
				t.Fatalf("%s: got %+v, want an error", cut, got)
			}
		}
	})
}

// If the encoding of a line changes, decoding stays correct but becomes slow.
func TestOrdinaryLogLinesAvoidLibrary(t *testing.T) {
	encoded, err := json.Marshal(v1.LogBatch{Lines: []v1.LogLine{{Line: `{"msg":"<é>"}`}, {Run: 1}}})
	if _, _, ok := new(logBatchDecoder).cutLines(string(encoded)); !ok || err != nil {
		t.Errorf("%s is left to encoding/json (error: %v)", encoded, err)
	}
}
