package protocol

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/dewarhq/dewar/internal/sys"
)

// fieldCodec encodes or decodes the fields of a file format, so that each format lists its keys
// only once. When encoding, each method appends its field to b. When decoding, key and value
// hold one field, and only the call with that key stores the value. Unknown keys are ignored.
type fieldCodec struct {
	b        []byte
	decoding bool
	zeroCopy bool // decoded strings alias the input
	key      []byte
	value    []byte
	err      error
}

func (f *fieldCodec) hasKey(key string) bool { return string(f.key) == key }

func (f *fieldCodec) text(key string, to *string) {
	switch {
	case !f.decoding:
		f.b = AppendField(f.b, key, *to)
	case !f.hasKey(key):
	case f.zeroCopy:
		*to = sys.UnsafeString(f.value)
	default:
		*to = string(f.value)
	}
}

// numberField encodes or decodes an integer. It is a function because methods cannot have type
// parameters.
func numberField[T int | int64 | uint64](f *fieldCodec, key string, to *T) {
	if !f.decoding {
		f.b = AppendInt(f.b, key, int64(*to))
	} else if f.hasKey(key) {
		var n int64
		n, f.err = parseNumber(f.key, f.value)
		if f.err == nil {
			*to = T(n)
		}
	}
}

func (f *fieldCodec) flag(key string, to *bool) {
	n := boolToInt(*to)
	numberField(f, key, &n)
	if f.decoding && f.hasKey(key) {
		*to = n != 0
	}
}

// list encodes or decodes a space-separated list of integers.
func (f *fieldCodec) list(key string, to *[]int) {
	if !f.decoding {
		f.b = appendInts(f.b, key, *to)
	} else if f.hasKey(key) {
		*to, f.err = parseInts((*to)[:0], f.key, f.value)
	}
}

// rlimits encodes or decodes resource limits, as a list with three integers for each.
func (f *fieldCodec) rlimits(key string, to *[]Rlimit) {
	if f.decoding && !f.hasKey(key) {
		return
	}
	var buf [3 * 16]int // enough for all resources of Linux, so that the shim does not allocate
	numbers := buf[:0]
	if !f.decoding {
		for _, limit := range *to {
			numbers = append(numbers, limit.Resource, limit.Soft, limit.Hard)
		}
		f.b = appendInts(f.b, key, numbers)
		return
	}
	numbers, f.err = parseInts(numbers, f.key, f.value)
	if len(numbers)%3 != 0 {
		f.err = errors.New("invalid rlimits: expected triples of resource, soft limit and hard limit")
		return
	}
	*to = (*to)[:0]
	for i := 0; i < len(numbers); i += 3 {
		*to = append(*to, Rlimit{Resource: numbers[i], Soft: numbers[i+1], Hard: numbers[i+2]})
	}
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// appendInts appends a field with numbers, separated by spaces.
func appendInts(b []byte, key string, list []int) []byte {
	b = append(b, key...)
	b = append(b, '=')
	for i, n := range list {
		if i > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendInt(b, int64(n), 10)
	}
	return append(b, 0)
}

// parseInts parses the output of appendInts and appends the values to list.
func parseInts(list []int, key, value []byte) ([]int, error) {
	for part := range bytes.FieldsSeq(value) {
		n, err := parseNumber(key, part)
		if err != nil {
			return nil, err
		}
		list = append(list, int(n))
	}
	return list, nil
}

// parseNumber parses the decimal number in a field.
func parseNumber(key, value []byte) (int64, error) {
	n, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return 0, invalidNumberError(key, value)
	}
	return n, nil
}
