package health

import (
	"encoding/json"
	"unique"
)

// Handle is a T in the size of a pointer. A scheduler keeps a Summary for every task, and most tasks have
// no problem, failure or restart request, so they should not pay for one. Two handles are equal if their
// values are, and the zero handle has the zero value. In JSON, a handle is its value.
//
// Code that walks a struct by reflection sees the value only if it calls Unwrap, and a strict JSON decoder
// accepts unknown fields in it.
type Handle[T comparable] struct {
	handle unique.Handle[T]
}

func newHandle[T comparable](value T) Handle[T] {
	var zero T
	if value == zero {
		return Handle[T]{}
	}
	return Handle[T]{unique.Make(value)}
}

// Handle returns a handle for p.
func (p Problem) Handle() Handle[Problem] { return newHandle(p) }

// Handle returns a handle for f.
func (f Failure) Handle() Handle[Failure] { return newHandle(f) }

// Handle returns a handle for r.
func (r RestartRequest) Handle() Handle[RestartRequest] { return newHandle(r) }

// Value returns the value of the handle.
func (h Handle[T]) Value() T {
	if h == (Handle[T]{}) {
		var zero T
		return zero
	}
	return h.handle.Value()
}

// Unwrap is Value for callers that do not know T. It implements since.Wrapper.
func (h Handle[T]) Unwrap() any { return h.Value() }

// Equal reports whether h == other. Package cmp uses it.
func (h Handle[T]) Equal(other Handle[T]) bool { return h == other }

// MarshalJSON encodes the value.
func (h Handle[T]) MarshalJSON() ([]byte, error) { return json.Marshal(h.Value()) }

// UnmarshalJSON decodes a value.
func (h *Handle[T]) UnmarshalJSON(data []byte) error {
	var value T
	if err := json.Unmarshal(data, &value); err != nil {
		return err
	}
	*h = newHandle(value)
	return nil
}
