package machine

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
)

// fastRecords returns a record of each type that decodeFast reads, with a different value in each field.
func fastRecords(tb testing.TB) []Record {
	var records []Record
	for _, zero := range []Record{Forking{}, Started{}, Ended{}, Probed{}} {
		v := reflect.New(reflect.TypeOf(zero)).Elem()
		fillFields(tb, v, new(int))
		records = append(records, v.Interface().(Record))
	}
	return records
}

// fillFields sets all stored fields of v, except an OOM, to values that it derives from a counter.
func fillFields(tb testing.TB, v reflect.Value, counter *int) {
	*counter++
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(int64(*counter))
	case reflect.String:
		v.SetString(string(rune('A' + *counter)))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillFields(tb, v.Elem(), counter)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fillFields(tb, v.Index(0), counter)
		fillFields(tb, v.Index(1), counter)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Tag.Get("json") != "-" && field.Type != reflect.TypeFor[*OOM]() {
				fillFields(tb, value, counter)
			}
		}
	default:
		tb.Fatalf("cannot fill a field of type %s", v.Type())
	}
}

// probeRecords returns records with the results of all kinds of checks, and with unusual text.
func probeRecords() []Record {
	results := []ProbeResult{
		{Outcome: judge.OK, Phase: "body", Excerpt: `{"db": "ok"}`, Code: 200},
		{Outcome: judge.OK, Phase: "body", Excerpt: "SERVING"},
		{Outcome: judge.OK, Phase: "connect", At: Instant{Boot: 1e15, Wall: 1<<63 - 1}},
		{Outcome: judge.Fail, Phase: "exec", Reason: "exit status 2", Excerpt: "✓\\\b\f\n\r\t\x1b\u2028<😀", Code: 2},
		{Outcome: judge.Inconclusive, Reason: strings.Repeat("x", 300), Missed: 3},
		{Outcome: judge.Misconfigured, Reason: "no such file"},
		{Outcome: judge.Snoozed},
	}
	id := CheckID{Check: "health"}
	return []Record{
		Probed{CheckID: id, Results: results},
		Probed{CheckID: id, State: judge.State{Failures: 1}, Results: slices.Repeat(results[6:], resultBatchSize+1)},
	}
}

func checkDecodedFast(t *testing.T, records []Record) {
	t.Helper()
	for _, r := range records {
		want := Entry{Seq: 7, At: Instant{Boot: 8, Wall: 9}, Record: r}
		payload := Encode(want.Seq, want.At, r)
		got, ok := decodeFast(payload)
		if !ok {
			t.Fatalf("decodeFast rejects %s; add any new field to it", payload)
		}
		clear(payload) // a journal.Reader reuses its buffer
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%T is decoded differently (-want +got):\n%s", r, diff)
		}
	}
}

func TestDecodeFastKnowsEveryField(t *testing.T) { checkDecodedFast(t, fastRecords(t)) }

func TestDecodeFastReadsAllKindsOfProbes(t *testing.T) { checkDecodedFast(t, probeRecords()) }

// checkMatchesJSON checks that decodeFast either rejects a payload or agrees with decodeJSON.
func checkMatchesJSON(t *testing.T, payload []byte) {
	got, ok := decodeFast(payload)
	if !ok {
		return
	}
	want, err := decodeJSON(payload)
	if err != nil {
		t.Fatalf("decodeFast accepts %q, want the error %v", payload, err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("decodeFast(%q) = %+v, want %+v", payload, got, want)
	}
}

func TestDecodeFastMatchesJSONAfterDamage(t *testing.T) {
	insertions := []string{"", "0", "9", "-", ",", `"`, `\`, "}", "]", "\n", "\xff", `\x41`, `\ud800`}
	for _, r := range slices.Concat(fastRecords(t), probeRecords()) {
		payload := Encode(1, Instant{}, r)
		for i := range payload {
			checkMatchesJSON(t, payload[:i])
			for _, text := range insertions {
				checkMatchesJSON(t, slices.Concat(payload[:i], []byte(text), payload[i+1:]))
			}
		}
		checkMatchesJSON(t, append(payload, '}'))
	}
}

func FuzzFastPathMatchesJSON(f *testing.F) {
	for _, r := range slices.Concat(fastRecords(f), probeRecords(), examples()) {
		f.Add(Encode(1, Instant{}, r))
	}
	f.Fuzz(checkMatchesJSON)
}
