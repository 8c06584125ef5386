package wire

import (
	"reflect"
	"strings"
)

// fieldNames lowers the initialisms in Go's field names to the spelling of api.thrift.
var fieldNames = strings.NewReplacer("RAMMB", "RamMb", "MB", "Mb", "CPUs", "Cpus", "GPUs", "Gpus", "URIs", "Uris", "URL", "Url", "SLA", "Sla", "ID", "Id")

// SimpleJSON returns the task as a value that encoding/json writes as Thrift's simple JSON
// protocol would: with the field names of api.thrift, enums as numbers, and no unset fields.
func (t *ScheduledTask) SimpleJSON() any { return simpleJSON(reflect.ValueOf(t)) }

func simpleJSON(v reflect.Value) any {
	switch v.Kind() {
	case reflect.Pointer:
		return simpleJSON(v.Elem())
	case reflect.Slice:
		items := make([]any, v.Len())
		for i := range items {
			items[i] = simpleJSON(v.Index(i))
		}
		return items
	case reflect.Map:
		if v.IsNil() {
			return object{}
		}
	case reflect.Struct:
		fields := object{}
		for field, value := range v.Fields() {
			if value.IsZero() && (value.Kind() == reflect.Pointer || strings.HasSuffix(field.Tag.Get("thrift"), ",optional")) {
				continue
			}
			name := fieldNames.Replace(field.Name)
			fields[strings.ToLower(name[:1])+name[1:]] = simpleJSON(value)
		}
		return fields
	}
	return v.Interface()
}
