package task

import (
	"reflect"
	"testing"
)

// A kind of check that these helpers do not know would escape validation, port binding or a warning.
func TestHelpersKnowEveryKindOfCheck(t *testing.T) {
	for field := range reflect.TypeFor[Check]().Fields() {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		var c Check
		reflect.ValueOf(&c).Elem().FieldByIndex(field.Index).Set(reflect.New(field.Type.Elem()))
		if kinds := c.kinds(); len(kinds) != 1 {
			t.Errorf("Check.%s: kinds = %q, want one", field.Name, kinds)
		}
		_, hasPort := field.Type.Elem().FieldByName("Port")
		if _, port := c.port(); (port != nil) != hasPort {
			t.Errorf("Check.%s: port = %v, but having a field Port is %v", field.Name, port, hasPort)
		}
		if c.target() == "" && c.Notify == nil {
			t.Errorf("Check.%s has no target", field.Name)
		}
	}
}
