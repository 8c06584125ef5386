package service

import (
	"cmp"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/health"
)

// placeholder replaces a value that is secret as a whole.
const placeholder = "set"

// secretRules maps each value of the struct tag "secret" to the function that redacts the
// strings in such a field, including those in its slices and its map values. A field without
// the tag is treated like "no". Every string field of task.Job must have the tag, because a
// separate list of secret fields would miss new ones.
var secretRules = map[string]func(string) string{
	"no":      text.RedactURLs, // public, except for the credentials of URLs in it
	"value":   func(string) string { return placeholder },
	"webhook": text.RedactWebhooks,
	"path":    text.RedactURL, // an HTTP path with a query
	"image":   text.RedactImage,
}

// redactor makes copies of values without their secrets. It never modifies its input, which
// may belong to the replicated state, and shares the parts that have no secrets.
type redactor struct {
	hidden map[string]bool // the JSON names of the fields that were redacted

	keep func(reflect.Value) bool // if not nil, selects the structs that are not redacted

	fields    map[reflect.Type][]field
	documents map[string]string // cache for redactDocument; the tasks of a job share a document
}

// field is an exported field of a struct.
type field struct {
	index  int
	name   string // in JSON
	secret string // a key of secretRules, or "json" for an encoded document
}

func newRedactor() *redactor {
	return &redactor{hidden: map[string]bool{}, fields: map[reflect.Type][]field{}, documents: map[string]string{}}
}

// redact returns value without its secrets, and whether it had any.
func redact[T any](r *redactor, value T) (T, bool) {
	out, changed := r.redactValue(reflect.ValueOf(&value).Elem(), "", field{secret: "no"})
	if !changed {
		return value, false
	}
	return out.Interface().(T), true
}

// redactValue redacts v, which is in field f of the struct held by the field named parent. The
// result is valid only if changed is true.
func (r *redactor) redactValue(v reflect.Value, parent string, f field) (out reflect.Value, changed bool) {
	switch v.Kind() {
	case reflect.String:
		s, changed := r.redactString(v.String(), f.secret)
		if changed {
			r.hidden[strings.TrimPrefix(parent+"."+f.name, ".")] = true
			return reflect.ValueOf(s).Convert(v.Type()), true
		}
	case reflect.Interface:
		return r.redactValue(v.Elem(), parent, f)
	case reflect.Pointer:
		if elem, changed := r.redactValue(v.Elem(), parent, f); changed {
			out = reflect.New(v.Type().Elem())
			out.Elem().Set(elem)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[health.Handle[health.Failure]]() {
			out = r.redactFailure(v.Interface().(health.Handle[health.Failure]), f.name)
		} else if r.keep == nil || !r.keep(v) {
			out = r.redactStruct(v, f.name)
		}
	case reflect.Slice:
		out = r.redactSlice(v, parent, f)
	case reflect.Map:
		out = r.redactMap(v, f)
	}
	return out, out.IsValid()
}

func (r *redactor) redactString(s, secret string) (string, bool) {
	if secret == "json" {
		out := r.redactDocument(s)
		return out, out != s
	}
	if s == "" {
		return s, false
	}
	out := secretRules[secret](s)
	return out, out != s || secret == "value"
}

// redactDocument redacts the strings in encoded JSON.
func (r *redactor) redactDocument(encoded string) string {
	if !strings.Contains(encoded, "://") && !strings.Contains(encoded, `\/`) {
		return encoded
	}
	if out, known := r.documents[encoded]; known {
		return out
	}
	var decoded any
	d := json.NewDecoder(strings.NewReader(encoded))
	d.UseNumber()
	out := encoded
	if d.Decode(&decoded) != nil {
		out = text.RedactURLs(encoded)
	} else if decoded, changed := redact(r, decoded); changed {
		data, _ := json.Marshal(decoded) // it was decoded from JSON
		out = string(data)
	}
	r.documents[encoded] = out
	return out
}

// redactStruct, redactSlice and redactMap return the zero Value if v has no secrets.
func (r *redactor) redactStruct(v reflect.Value, name string) (out reflect.Value) {
	for _, f := range r.fieldsOf(v.Type()) {
		if redacted, changed := r.redactValue(v.Field(f.index), name, f); changed {
			if !out.IsValid() {
				out = reflect.New(v.Type()).Elem()
				out.Set(v)
			}
			out.Field(f.index).Set(redacted)
		}
	}
	return out
}

// redactFailure is redactStruct for a failure behind a handle. The values of other handles quote no output.
func (r *redactor) redactFailure(handle health.Handle[health.Failure], name string) (out reflect.Value) {
	if redacted := r.redactStruct(reflect.ValueOf(handle.Value()), name); redacted.IsValid() {
		out = reflect.ValueOf(redacted.Interface().(health.Failure).Handle())
	}
	return out
}

func (r *redactor) redactSlice(v reflect.Value, parent string, f field) (out reflect.Value) {
	if v.Type() == reflect.TypeFor[json.RawMessage]() {
		if s, changed := r.redactString(string(v.Bytes()), "json"); changed {
			out = reflect.ValueOf(json.RawMessage(s))
		}
		return out
	}
	for i := range v.Len() {
		if redacted, changed := r.redactValue(v.Index(i), parent, f); changed {
			if !out.IsValid() {
				out = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
				reflect.Copy(out, v)
			}
			out.Index(i).Set(redacted)
		}
	}
	return out
}

func (r *redactor) redactMap(v reflect.Value, f field) (out reflect.Value) {
	for key, value := range v.Seq2() {
		if value.Kind() == reflect.String && f.secret == "value" {
			value = reflect.ValueOf(placeholder).Convert(value.Type()) // even that it is empty is secret
		}
		if redacted, changed := r.redactValue(value, "", f); changed {
			if !out.IsValid() {
				out = reflect.MakeMapWithSize(v.Type(), v.Len())
				for key, value := range v.Seq2() {
					out.SetMapIndex(key, value)
				}
			}
			out.SetMapIndex(key, redacted)
		}
	}
	return out
}

func (r *redactor) fieldsOf(t reflect.Type) []field {
	fields, known := r.fields[t]
	if known {
		return fields
	}
	for f := range t.Fields() {
		if f.IsExported() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			fields = append(fields, field{f.Index[0], name, cmp.Or(f.Tag.Get("secret"), "no")})
		}
	}
	r.fields[t] = fields
	return fields
}
