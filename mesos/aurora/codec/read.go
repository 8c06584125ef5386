package codec

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/apache/thrift/lib/go/thrift"
)

// MaxElements is the maximum number of elements in all lists, sets and maps that Read keeps. An
// empty struct is one byte in a message and up to hundreds in memory.
const MaxElements = 100_000

// reader reads one message. The library limits the depth of skipped values.
type reader struct {
	thrift.TProtocol
	remaining int // number of elements that may still be read
}

func (r *reader) reserve(elements int) error {
	if elements > r.remaining {
		return fmt.Errorf("too many elements in lists, sets and maps (limit %d)", MaxElements)
	}
	r.remaining -= elements
	return nil
}

// Read decodes a struct into the value that v points to. It skips unknown fields. A known field
// of the wrong type is an error, because ignoring it could change the meaning of a request.
func Read(ctx context.Context, p thrift.TProtocol, v any) error {
	r := &reader{TProtocol: p, remaining: MaxElements}
	return r.read(ctx, thrift.STRUCT, reflect.ValueOf(v).Elem())
}

func (r *reader) read(ctx context.Context, kind thrift.TType, v reflect.Value) error {
	if want := kindOf(v.Type()); kind != want && (kind != thrift.SET || want != thrift.LIST) {
		return fmt.Errorf("got type %s, expected %s", kind, want)
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch kind {
	case thrift.BOOL:
		b, err := r.ReadBool(ctx)
		v.SetBool(b)
		return err
	case thrift.I32:
		n, err := r.ReadI32(ctx)
		v.SetInt(int64(n))
		return err
	case thrift.I64:
		n, err := r.ReadI64(ctx)
		v.SetInt(n)
		return err
	case thrift.DOUBLE:
		x, err := r.ReadDouble(ctx)
		v.SetFloat(x)
		return err
	case thrift.STRING:
		s, err := r.ReadString(ctx)
		v.SetString(s)
		return err
	case thrift.STRUCT:
		return r.readStruct(ctx, v)
	case thrift.MAP:
		return r.readMap(ctx, v)
	}
	return r.readSlice(ctx, v)
}

func (r *reader) readStruct(ctx context.Context, v reflect.Value) error {
	if _, err := r.ReadStructBegin(ctx); err != nil {
		return err
	}
	fields := fieldsOf(v.Type())
	for {
		_, kind, id, err := r.ReadFieldBegin(ctx)
		if err != nil {
			return err
		}
		if kind == thrift.STOP {
			return r.ReadStructEnd(ctx)
		}
		if i := slices.IndexFunc(fields, func(f field) bool { return f.id == id }); i >= 0 {
			err = r.read(ctx, kind, v.Field(i))
		} else {
			err = r.Skip(ctx, kind)
		}
		if err == nil {
			err = r.ReadFieldEnd(ctx)
		}
		if err != nil {
			return fmt.Errorf("field %d: %w", id, err)
		}
	}
}

// readSlice reads a list or a set, which have the same encoding. The slice grows as elements
// arrive instead of trusting the declared size.
func (r *reader) readSlice(ctx context.Context, v reflect.Value) error {
	kind, size, err := r.ReadListBegin(ctx)
	if err == nil {
		err = r.reserve(size)
	}
	if err != nil {
		return err
	}
	v.SetZero()
	for i := range size {
		v.Grow(1)
		v.SetLen(i + 1)
		if err := r.read(ctx, kind, v.Index(i)); err != nil {
			return err
		}
	}
	return r.ReadListEnd(ctx)
}

func (r *reader) readMap(ctx context.Context, v reflect.Value) error {
	keys, values, size, err := r.ReadMapBegin(ctx)
	if err == nil {
		err = r.reserve(size)
	}
	if err != nil {
		return err
	}
	v.Set(reflect.MakeMap(v.Type()))
	for range size {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		if err := r.read(ctx, keys, key); err != nil {
			return err
		}
		if err := r.read(ctx, values, value); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return r.ReadMapEnd(ctx)
}
