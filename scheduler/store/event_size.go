package store

import "reflect"

// approximateSize estimates the size of an event in memory and in a snapshot, in bytes. It runs
// for every event, so it avoids encoding, and measures tasks without reflection.
func (e *AppliedEvent) approximateSize() int {
	const taskSize, stepSize = 300, 80
	size := referencedSize(reflect.ValueOf(&e.Event)) + referencedSize(reflect.ValueOf(e.Changes))
	if r := e.Event.Reported; r != nil && r.Health != nil {
		size += referencedSize(reflect.ValueOf(r.Health.LastFailure.Value()))
	}
	for _, t := range e.Tasks {
		size += taskSize + len(t.ID) + len(t.KillReason) + stepSize*len(t.Ports)
		for i := range t.Events {
			size += stepSize + len(t.Events[i].Message)
		}
	}
	return size
}

// referencedSize returns the bytes that v refers to through exported fields, without v itself.
func referencedSize(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Pointer:
		if !v.IsNil() {
			return int(v.Type().Elem().Size()) + referencedSize(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanInterface() {
				size += referencedSize(field)
			}
		}
	case reflect.Slice:
		size = v.Len() * int(v.Type().Elem().Size())
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			size += referencedSize(v.Index(i))
		}
	case reflect.Map:
		size = v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size())
		for entry := v.MapRange(); entry.Next(); {
			size += referencedSize(entry.Key()) + referencedSize(entry.Value())
		}
	}
	return size
}
