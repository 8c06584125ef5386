package fsm

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// testdata/fields lists the fields of events and states that nodes of format 1
// know. Any other field has the tag since, and is left out while it is not used.
func TestFormat(t *testing.T) {
	const path = "testdata/fields"
	known := map[string]bool{}
	var walk func(reflect.Type)
	walk = func(of reflect.Type) {
		switch of.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			walk(of.Elem())
		case reflect.Struct:
			if known[of.String()+" "] || of == reflect.TypeFor[time.Time]() {
				return
			}
			known[of.String()+" "] = true
			for i := range of.NumField() {
				f := of.Field(i)
				name := f.Tag.Get("json")
				if since := f.Tag.Get("since"); since != "" {
					if !strings.Contains(name, ",omit") {
						t.Errorf("%s.%s is always written: add omitempty", of, f.Name)
					}
				} else if f.IsExported() && name != "-" {
					known[of.String()+" "+strings.Split(name, ",")[0]] = true
					walk(f.Type)
				}
			}
		}
	}
	walk(reflect.TypeFor[Event]())
	walk(reflect.TypeFor[Record]())
	var list []string
	for name := range known {
		if !strings.HasSuffix(name, " ") {
			list = append(list, name+"\n")
		}
	}
	slices.Sort(list)
	was, err := os.ReadFile(path)
	if err != nil && !*transcript.Rewrite {
		t.Fatal(err)
	}
	transcript.Compare(t, path, string(was), strings.Join(list, ""))
}

func TestFormatOfImagesAndPorts(t *testing.T) {
	image := task.Attributes{Image: "web"}
	for want, tasks := range map[int][]task.Task{
		1: {{}},
		2: {{Attributes: image}, {Processes: []task.Process{{Attributes: image}}}, {Publish: map[string]int{"http": 80}}},
	} {
		for _, fields := range tasks {
			if got := (&Event{Created: &Created{Job: task.Job{Task: fields}}}).Needs(); got != want {
				t.Errorf("%+v needs format %d, want %d", fields, got, want)
			}
		}
	}
}
