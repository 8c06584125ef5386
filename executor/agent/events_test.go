package agent

import (
	"bytes"
	"fmt"
	"testing"
	"testing/iotest"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// FuzzEvents reads a stream that an agent might send, in one piece and in single bytes. Both must
// end with the same events and the same error.
func FuzzEvents(f *testing.F) {
	record := func(b []byte) []byte { return append(fmt.Appendf(nil, "%d\n", len(b)), b...) }
	for _, media := range []encoding.MediaType{codecs.MediaTypeProtobuf, codecs.MediaTypeJSON} {
		var b bytes.Buffer
		if err := codecs.ByMediaType[media].NewEncoder(encoding.SinkWriter(&b)).Encode(subscribed()); err != nil {
			f.Fatal(err)
		}
		f.Add(append(record(b.Bytes()), "2\n\x08\x07"...), media == codecs.MediaTypeJSON)
	}
	f.Add([]byte("2\n\x08\x63"), false)
	f.Add([]byte("10\n\x1a\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), false)
	f.Add([]byte("99999999999999999999999"), false)
	f.Fuzz(func(t *testing.T, stream []byte, json bool) {
		silent := func(string, ...any) {}
		codec := codecs.ByMediaType[codecs.MediaTypeProtobuf]
		if json {
			codec = codecs.ByMediaType[codecs.MediaTypeJSON]
		}
		whole := mesosapi.NewEvents(bytes.NewReader(stream), codec, maxEventSize)
		parts := mesosapi.NewEvents(iotest.OneByteReader(bytes.NewReader(stream)), codec, maxEventSize)
		for {
			a, err := nextEvent(whole, silent)
			b, again := nextEvent(parts, silent)
			if fmt.Sprint(err) != fmt.Sprint(again) || !a.Equal(b) {
				t.Fatalf("%v %v\n%v %v", a, err, b, again)
			}
			if err != nil {
				return
			}
		}
	})
}
