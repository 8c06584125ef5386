package logscan

import (
	"encoding/json"
	"iter"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
)

// field is a member of a JSON object. Unlike a map, a list of fields keeps the order of the line.
type field struct {
	key   string
	value any // nil, bool, json.Number, string, []any, or []field for an object
}

// parseObject returns the fields of a line that is a JSON object, and otherwise nil.
func parseObject(line string) []field {
	if !strings.HasPrefix(strings.TrimSpace(line), "{") || !json.Valid([]byte(line)) {
		return nil
	}
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.UseNumber()
	fields, _ := readValue(decoder).([]field)
	return fields
}

// readValue returns the next value of valid JSON, for which the decoder reports no errors.
func readValue(decoder *json.Decoder) any {
	token, _ := decoder.Token()
	switch token {
	case json.Delim('{'):
		fields := []field{}
		for decoder.More() {
			key, _ := readValue(decoder).(string)
			fields = append(fields, field{key: key, value: readValue(decoder)})
		}
		_, _ = decoder.Token()
		return fields
	case json.Delim('['):
		elements := []any{}
		for decoder.More() {
			elements = append(elements, readValue(decoder))
		}
		_, _ = decoder.Token()
		return elements
	}
	return token
}

// name returns the key in lower case and without punctuation, so that "@level", "LogLevel" and "log.level"
// need no entries of their own in a list of names.
func (f field) name() string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("@._-", r) {
			return -1
		}
		return unicode.ToLower(r)
	}, f.key)
}

// fieldsNamed yields the fields that have one of the names, in the order of the names.
func fieldsNamed(fields []field, names []string) iter.Seq[field] {
	return func(yield func(field) bool) {
		for _, name := range names {
			for _, f := range fields {
				if f.name() == name && !yield(f) {
					return
				}
			}
		}
	}
}

// members returns the fields of an object, or of all objects in an array.
func (f field) members() []field {
	if members, isObject := f.value.([]field); isObject {
		return members
	}
	return appendMembers(nil, f.value)
}

func appendMembers(members []field, value any) []field {
	switch value := value.(type) {
	case []field:
		return append(members, value...)
	case []any:
		for _, element := range value {
			members = appendMembers(members, element)
		}
	}
	return members
}

// appendLeaves appends the members of a nested object with keys such as "attr.path", or else the field itself.
func appendLeaves(leaves []field, f field) []field {
	const maxPrefixBytes = 64 // each leaf repeats it
	members, isObject := f.value.([]field)
	if !isObject {
		return append(leaves, f)
	}
	for _, member := range members {
		member.key = text.Tail(f.key, maxPrefixBytes) + "." + member.key
		leaves = appendLeaves(leaves, member)
	}
	return leaves
}

// text returns a string's value. Any other value is encoded again, unless it is null or empty.
func (f field) text() string {
	if s, ok := f.value.(string); ok {
		return s
	}
	switch encoded := encodeJSON(asMaps(f.value)); encoded {
	case "null", "{}", "[]":
		return ""
	default:
		return encoded
	}
}

// asMaps converts the objects in a value to the form that encoding/json expects.
func asMaps(value any) any {
	switch value := value.(type) {
	case []field:
		object := make(map[string]any)
		for _, f := range value {
			object[f.key] = asMaps(f.value)
		}
		return object
	case []any:
		elements := make([]any, len(value))
		for i, element := range value {
			elements[i] = asMaps(element)
		}
		return elements
	}
	return value
}

func encodeJSON(value any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // a value that was decoded can be encoded
	return strings.TrimSuffix(b.String(), "\n")
}
