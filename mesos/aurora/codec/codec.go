// Package codec reads and writes structs in any Thrift protocol, using the field IDs in their
// struct tags. It is separate from package wire so that dewar does not link the Thrift library.
package codec

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/apache/thrift/lib/go/thrift"
)

// Unmarshal reads a struct in Thrift's binary form into what v points to. MaxElements does not
// apply, because the data was accepted earlier: it is stored, or part of a launched task.
func Unmarshal(data []byte, v any) error {
	limits := &thrift.TConfiguration{MaxMessageSize: int32(len(data))}
	r := &reader{TProtocol: thrift.NewTBinaryProtocolConf(&thrift.TMemoryBuffer{Buffer: bytes.NewBuffer(data)}, limits), remaining: math.MaxInt}
	return r.read(context.Background(), thrift.STRUCT, reflect.ValueOf(v).Elem())
}

// Marshal returns a struct in Thrift's binary form. Equal values give equal bytes.
func Marshal(v any) ([]byte, error) {
	out := thrift.NewTMemoryBuffer()
	err := Write(context.Background(), thrift.NewTBinaryProtocolConf(out, nil), v)
	return out.Bytes(), err
}

// field is a parsed struct tag, such as `thrift:"7,set,optional"`.
type field struct {
	id       int16
	kind     thrift.TType // a slice is a list, unless the tag says set
	optional bool         // the zero value is omitted; always set for pointers
}

var fieldCache sync.Map // reflect.Type to []field

func fieldsOf(t reflect.Type) []field {
	if known, ok := fieldCache.Load(t); ok {
		return known.([]field)
	}
	fields := make([]field, t.NumField())
	for i := range fields {
		f := t.Field(i)
		number, options, _ := strings.Cut(f.Tag.Get("thrift"), ",")
		id, err := strconv.ParseInt(number, 10, 16)
		if err != nil {
			panic(fmt.Sprintf("field %s of %s has no Thrift field ID", f.Name, t))
		}
		fields[i] = field{int16(id), kindOf(f.Type), f.Type.Kind() == reflect.Pointer || strings.Contains(options, "optional")}
		if strings.Contains(options, "set") {
			fields[i].kind = thrift.SET
		}
	}
	fieldCache.Store(t, fields)
	return fields
}

func kindOf(t reflect.Type) thrift.TType {
	switch t.Kind() {
	case reflect.Pointer:
		return kindOf(t.Elem())
	case reflect.Bool:
		return thrift.BOOL
	case reflect.Int:
		return thrift.I32
	case reflect.Int64:
		return thrift.I64
	case reflect.Float64:
		return thrift.DOUBLE
	case reflect.String:
		return thrift.STRING
	case reflect.Struct:
		return thrift.STRUCT
	case reflect.Slice:
		return thrift.LIST
	case reflect.Map:
		return thrift.MAP
	}
	panic(fmt.Sprintf("%s has no Thrift equivalent", t))
}
