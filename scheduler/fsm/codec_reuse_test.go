package fsm

import (
	"fmt"
	"testing"
)

// No input affects how a StrictDecoder decodes the next one.
func TestStrictDecoderReuse(t *testing.T) {
	inputs := []string{
		`{"task":"a"}`, `{"task":"b"}` + "\n", ` {"task":"c"} ` + "\r\n", `{"task":"d"}{"task":"e"}`, `{"task":"f"}}`,
		`{"task":`, `{"unknown":1}`, `{"task":1}`, "null", "", "\n",
	}
	for _, first := range inputs {
		for _, second := range inputs {
			var decoder StrictDecoder
			var got, want Moved
			_ = decoder.Unmarshal([]byte(first), new(Moved))
			err, wantErr := decoder.Unmarshal([]byte(second), &got), UnmarshalStrict([]byte(second), &want)
			if got != want || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Errorf("%q after %q: got %+v, %v; want %+v, %v", second, first, got, err, want, wantErr)
			}
		}
	}
}
