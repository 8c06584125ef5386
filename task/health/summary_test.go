package health

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestWireFormat(t *testing.T) {
	const wire = `{"ready":false,"listed":true,"reason":"shipper is in a crash loop","restarts":2,"failures":3,"crash_loop":"shipper",` +
		`"last_failure":{"process":"shipper","exit":"exited with status 1","output":"no route"}}`
	want := Summary{
		Listed: true, Reason: "shipper is in a crash loop", Restarts: 2, Failures: 3, CrashLoop: "shipper",
		LastFailure: Failure{Process: "shipper", Exit: "exited with status 1", Output: "no route"}.Handle(),
	}
	if got := want.Encode(); got != wire {
		t.Errorf("Encode() = %s, want %s", got, wire)
	}
	if got, err := Decode(wire); err != nil || got != want {
		t.Errorf("Decode() = %+v, %v, want %+v", got, err, want)
	}
}

func TestDecodeIgnoresUnknownFields(t *testing.T) {
	got, err := Decode(`{"ready":true,"listed":true,"added_later":[1]}`)
	if want := (Summary{Ready: true, Listed: true}); err != nil || got != want {
		t.Errorf("Decode() = %+v, %v, want %+v", got, err, want)
	}
}

func TestDecodeRejectsInvalidInput(t *testing.T) {
	for _, value := range []string{"", "true", `{"restarts":-1}`, `{"reason":"` + strings.Repeat("x", maxEncodedBytes) + `"}`} {
		if _, err := Decode(value); err == nil {
			t.Errorf("Decode(%.40q) succeeded, want an error", value)
		}
	}
}

func TestLongTextIsTruncatedBetweenCharacters(t *testing.T) {
	got, err := Decode(Summary{LastFailure: Failure{Output: strings.Repeat("€", maxEncodedBytes)}.Handle()}.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if output := got.LastFailure.Value().Output; output != strings.Repeat("€", maxTextBytes/utf8.RuneLen('€')) {
		t.Errorf("got %d bytes of output: %q", len(output), output)
	}
}
