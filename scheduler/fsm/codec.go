package fsm

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// UnmarshalStrict decodes stored events or records. An unknown field is an error, because a node
// that ignored it would diverge from the other nodes.
func UnmarshalStrict(data []byte, v any) error {
	return new(StrictDecoder).Unmarshal(data, v)
}

// StrictDecoder is UnmarshalStrict for many values. It reuses its buffers. The zero value is ready
// to use.
type StrictDecoder struct {
	input   bytes.Reader
	decoder *json.Decoder
}

// Unmarshal has the same result as UnmarshalStrict, whatever earlier calls have decoded.
func (d *StrictDecoder) Unmarshal(data []byte, v any) error {
	if d.decoder == nil {
		d.decoder = json.NewDecoder(&d.input)
		d.decoder.DisallowUnknownFields()
	}
	data = bytes.TrimSuffix(data, []byte("\n"))
	d.input.Reset(data)
	end := d.decoder.InputOffset() + int64(len(data))
	err := d.decoder.Decode(v)
	if err != nil || d.decoder.InputOffset() != end {
		d.decoder = nil // it holds an error, or the rest of data
	}
	return err
}

// Kind returns the name of the pointer that is set, as in JSON: "created".
func (e *Event) Kind() string {
	v := reflect.ValueOf(e).Elem()
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Pointer && !f.IsNil() {
			name, _, _ := bytes.Cut([]byte(v.Type().Field(i).Tag.Get("json")), []byte(","))
			return string(name)
		}
	}
	return ""
}
