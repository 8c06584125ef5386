package codec

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/apache/thrift/lib/go/thrift"
)

// Write writes a struct. An int is Thrift's i32, and the keys of maps are strings.
func Write(ctx context.Context, p thrift.TProtocol, v any) error {
	return write(ctx, p, reflect.ValueOf(v))
}

func write(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	switch v = reflect.Indirect(v); kindOf(v.Type()) {
	case thrift.BOOL:
		return p.WriteBool(ctx, v.Bool())
	case thrift.I32:
		return p.WriteI32(ctx, int32(v.Int()))
	case thrift.I64:
		return p.WriteI64(ctx, v.Int())
	case thrift.DOUBLE:
		return p.WriteDouble(ctx, v.Float())
	case thrift.STRING:
		return p.WriteString(ctx, v.String())
	case thrift.STRUCT:
		return writeStruct(ctx, p, v)
	case thrift.MAP:
		return writeMap(ctx, p, v)
	}
	err := p.WriteListBegin(ctx, kindOf(v.Type().Elem()), v.Len())
	for i := 0; i < v.Len() && err == nil; i++ {
		err = write(ctx, p, v.Index(i))
	}
	return cmp.Or(err, p.WriteListEnd(ctx))
}

func writeStruct(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	err := p.WriteStructBegin(ctx, "")
	for i, f := range fieldsOf(v.Type()) {
		if err == nil && !(f.optional && v.Field(i).IsZero()) {
			err = cmp.Or(p.WriteFieldBegin(ctx, "", f.kind, f.id), write(ctx, p, v.Field(i)), p.WriteFieldEnd(ctx))
		}
	}
	return cmp.Or(err, p.WriteFieldStop(ctx), p.WriteStructEnd(ctx))
}

func writeMap(ctx context.Context, p thrift.TProtocol, v reflect.Value) error {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
	err := p.WriteMapBegin(ctx, thrift.STRING, kindOf(v.Type().Elem()), len(keys))
	for _, key := range keys {
		err = cmp.Or(err, write(ctx, p, key), write(ctx, p, v.MapIndex(key)))
	}
	return cmp.Or(err, p.WriteMapEnd(ctx))
}
