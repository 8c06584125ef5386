package since

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// Versioned is implemented by string types with values that older formats lack.
type Versioned interface {
	// RequiredFormat returns the oldest format that has the value.
	RequiredFormat() int
}

// RequiredFormat returns the oldest format that can represent v, at least 1. It panics if a
// since tag is not a number.
func RequiredFormat(v any) int { return requiredFormat(reflect.ValueOf(v)) }

func requiredFormat(v reflect.Value) int {
	format := 1
	switch v.Kind() {
	case reflect.String:
		if v.Type().Implements(reflect.TypeFor[Versioned]()) {
			return v.Interface().(Versioned).RequiredFormat()
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return requiredFormat(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			format = max(format, requiredFormat(v.Index(i)))
		}
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			format = max(format, requiredFormat(entries.Value()))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); !field.IsZero() {
				format = max(format, fieldFormat(v.Type().Field(i), field))
			}
		}
	}
	return format
}

// fieldFormat returns the format that a nonzero field requires.
func fieldFormat(f reflect.StructField, v reflect.Value) int {
	if !f.IsExported() && !f.Anonymous {
		return 1 // not encoded
	}
	tag := f.Tag.Get("since")
	if tag == "" {
		return requiredFormat(v)
	}
	if isOmitted(f, v) {
		return 1
	}
	format, err := strconv.Atoi(tag)
	if err != nil {
		panic(fmt.Sprintf("invalid struct tag since:%q", tag))
	}
	return max(format, requiredFormat(v))
}

// isOmitted reports whether encoding/json omits a field although it is not the zero value.
func isOmitted(f reflect.StructField, v reflect.Value) bool {
	options := f.Tag.Get("json")
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice {
		return v.Len() == 0 && strings.Contains(options, ",omitempty")
	}
	z, ok := v.Interface().(interface{ IsZero() bool })
	return ok && z.IsZero() && strings.Contains(options, ",omitzero")
}

// FieldsAfter returns the JSON paths, without indexes, of the fields for which v requires a newer
// format than the given one. A path may occur several times.
func FieldsAfter(v any, format int) []string { return fieldsAfter(reflect.ValueOf(v), format, "") }

func fieldsAfter(v reflect.Value, format int, path string) (paths []string) {
	if requiredFormat(v) <= format {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer:
		return fieldsAfter(v.Elem(), format, path)
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			paths = append(paths, fieldsAfter(element, format, path)...)
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			fieldPath := strings.Trim(path+"."+name, ".")
			added, _ := strconv.Atoi(f.Tag.Get("since")) // 0 without the tag
			switch {
			case value.IsZero() || fieldFormat(f, value) <= format:
			case added > format:
				paths = append(paths, fieldPath)
			default:
				paths = append(paths, fieldsAfter(value, format, fieldPath)...)
			}
		}
	default:
		return []string{path + ": " + v.String()}
	}
	return paths
}
