package codec

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/apache/thrift/lib/go/thrift"
)

// Read reads a struct into what v points to. It skips fields that it does not know. A known
// field of another type is an error: without it, a request may mean something else.
func Read(ctx context.Context, p thrift.TProtocol, v any) error {
	return read(ctx, p, thrift.STRUCT, reflect.ValueOf(v).Elem())
}

func read(ctx context.Context, p thrift.TProtocol, kind thrift.TType, v reflect.Value) error {
	if want := kindOf(v.Type()); kind != want && (kind != thrift.SET || want != thrift.LIST) {
		return fmt.Errorf("it is of the type %s, not %s", kind, want)
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch kind {
	case thrift.BOOL:
		b, err := p.ReadBool(ctx)
		v.SetBool(b)
		return err
	case thrift.I32:
		n, err := p.ReadI32(ctx)
		v.SetInt(int64(n))
		return err
	case thrift.I64:
		n, err := p.ReadI64(ctx)
		v.SetInt(n)
		return err
	case thrift.DOUBLE:
		x, err := p.ReadDouble(ctx)
		v.SetFloat(x)
		return err
	case thrift.STRING:
		s, err := p.ReadString(ctx)
		v.SetString(s)
		return err
	case thrift.STRUCT:
		return readStruct(ctx, p, v)
	case thrift.MAP:
		return readMap(ctx, p, v)
	}
	return readSlice(ctx, p, v)
}

func readStruct(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	if _, err := p.ReadStructBegin(ctx); err != nil {
		return err
	}
	fields := fieldsOf(v.Type())
	for {
		_, kind, id, err := p.ReadFieldBegin(ctx)
		if err != nil {
			return err
		}
		if kind == thrift.STOP {
			return p.ReadStructEnd(ctx)
		}
		if i := slices.IndexFunc(fields, func(f field) bool { return f.id == id }); i >= 0 {
			err = read(ctx, p, kind, v.Field(i))
		} else {
			err = p.Skip(ctx, kind)
		}
		if err == nil {
			err = p.ReadFieldEnd(ctx)
		}
		if err != nil {
			return fmt.Errorf("field %d: %w", id, err)
		}
	}
}

// readSlice reads a list or a set, which the protocols write alike. The slice grows with
// what arrives, not by what the sender announces.
func readSlice(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	kind, size, err := p.ReadListBegin(ctx)
	if err != nil {
		return err
	}
	v.SetZero()
	for i := range size {
		v.Grow(1)
		v.SetLen(i + 1)
		if err := read(ctx, p, kind, v.Index(i)); err != nil {
			return err
		}
	}
	return p.ReadListEnd(ctx)
}

func readMap(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	keys, values, size, err := p.ReadMapBegin(ctx)
	if err != nil {
		return err
	}
	v.Set(reflect.MakeMap(v.Type()))
	for range size {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		if err := read(ctx, p, keys, key); err != nil {
			return err
		}
		if err := read(ctx, p, values, value); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return p.ReadMapEnd(ctx)
}
