package task

import (
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
)

// coerceScalars converts the scalars of a JSON value to the types of the corresponding fields
// of t: users write the string "8080" as a number, and a template turns a number into a string.
// Task files allow both. Any other value is left unchanged for the decoder to reject.
func coerceScalars(v any, t reflect.Type) any {
	switch v := v.(type) {
	case []any:
		if t.Kind() == reflect.Slice {
			for i := range v {
				v[i] = coerceScalars(v[i], t.Elem())
			}
		}
	case map[string]any:
		for name := range v {
			if elemType := fieldType(t, name); elemType != nil {
				v[name] = coerceScalars(v[name], elemType)
			}
		}
	case json.Number:
		if t.Kind() == reflect.String {
			return v.String()
		}
	case bool:
		switch {
		case t.Kind() == reflect.String:
			return strconv.FormatBool(v)
		case t.Kind() == reflect.Float64 && v: // only cpu_hard may be true
			return HardAsCPU
		}
	case string:
		return coerceString(v, t)
	}
	return v
}

// fieldType returns the dereferenced type of the field or element of t that has this JSON name,
// or nil if there is none.
func fieldType(t reflect.Type, name string) reflect.Type {
	var elemType reflect.Type
	switch t.Kind() {
	case reflect.Map:
		elemType = t.Elem()
	case reflect.Struct:
		for i := range t.NumField() { // not VisibleFields, which allocates a list for each name
			f := t.Field(i)
			if own, _, _ := strings.Cut(f.Tag.Get("json"), ","); own == name {
				elemType = f.Type
				break
			}
			if f.Anonymous && elemType == nil {
				elemType = fieldType(f.Type, name)
			}
		}
	}
	if elemType != nil && elemType.Kind() == reflect.Pointer {
		return elemType.Elem()
	}
	return elemType
}

// coerceString converts a string to a number or boolean if t requires one and does not
// implement json.Unmarshaler.
func coerceString(text string, t reflect.Type) any {
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return text
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint64, reflect.Float64:
		if json.Valid([]byte(text)) && strings.Trim(text, "+-.eE0123456789") == "" {
			return json.Number(text)
		}
	case reflect.Bool:
		if text == "true" || text == "false" {
			return text == "true"
		}
	}
	return text
}
