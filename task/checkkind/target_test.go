package checkkind

import (
	"reflect"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// Each kind of check other than a command is a field of task.Check that points to its settings.
func TestEveryKindHasTarget(t *testing.T) {
	kinds := 0
	for field := range reflect.TypeFor[task.Check]().Fields() {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		kinds++
		var c task.Check
		reflect.ValueOf(&c).Elem().FieldByIndex(field.Index).Set(reflect.New(field.Type.Elem()))
		if TargetOf(&c).Description == "" {
			t.Errorf("TargetOf does not describe Check.%s", field.Name)
		}
		if _, hasPort := field.Type.Elem().FieldByName("Port"); Connects(c) != hasPort {
			t.Errorf("Check.%s: Connects = %v, want %v", field.Name, !hasPort, hasPort)
		}
	}
	if kinds == 0 {
		t.Error("found no kind of check")
	}
}
