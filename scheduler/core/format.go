package core

import (
	"reflect"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Format is the newest format of events and states that this program knows. A node stops
// when it reads a field that it does not know. So a field that a release lacks has the tag
// since:"N", and the store records events with such fields only when every node of the
// cluster knows format N. From then on the State has that Format, and older nodes are not
// admitted any more.
const Format = 2

// Upgraded says that every node knows a format. From now on events may need it.
type Upgraded struct {
	Format int `json:"format"`
}

// upgrade notes a newer format.
func (f *fold) upgrade(u *Upgraded) *Refusal {
	if u.Format > Format {
		return refuse(Invalid, "format %d is not known here", u.Format)
	}
	f.Format = max(f.Format, u.Format)
	return nil
}

// Needs returns the format that a node has to know to read the event.
func (e *Event) Needs() int { return newest(reflect.ValueOf(e)) }

// newest returns the highest number in the tags since of all fields that are set.
func newest(v reflect.Value) int {
	format := 1
	switch v.Kind() {
	case reflect.String: // a new value of an old field
		if v.Type() == reflect.TypeFor[task.Network]() && v.String() == string(task.NetworkPrivate) {
			return 2
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return newest(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			format = max(format, newest(v.Index(i)))
		}
	case reflect.Map:
		for each := v.MapRange(); each.Next(); {
			format = max(format, newest(each.Value()))
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return format
		}
		for i := range v.NumField() {
			field := v.Field(i)
			if field.IsZero() {
				continue
			}
			if since := v.Type().Field(i).Tag.Get("since"); since != "" {
				if zero, ok := field.Interface().(interface{ IsZero() bool }); ok && zero.IsZero() { // omitzero leaves it out
					continue
				}
				format = max(format, int(since[0]-'0'))
			}
			format = max(format, newest(field))
		}
	}
	return format
}
