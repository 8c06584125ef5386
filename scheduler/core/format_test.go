package core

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

func TestFormatOfImagesAndNetworks(t *testing.T) {
	image := task.Attributes{Image: "web"}
	for want, tasks := range map[int][]task.Task{
		1: {{}, {Isolation: &task.Isolation{Network: task.NetworkNone}}},
		2: {{Attributes: image}, {Processes: []task.Process{{Attributes: image}}}, {Publish: map[string]int{"http": 80}}, {Isolation: &task.Isolation{Network: task.NetworkPrivate}}},
	} {
		for _, fields := range tasks {
			if got := (&Event{Created: &Created{Job: task.Job{Task: fields}}}).Needs(); got != want {
				t.Errorf("%+v needs format %d, want %d", fields, got, want)
			}
		}
	}
}

// Whether a task is ready stays out of a log that older nodes read.
func TestFormatOfReadiness(t *testing.T) {
	for format := 1; format <= Format; format++ {
		r := (&State{Format: format}).ForLog(Reported{Task: "t", Status: TaskRunning, Ready: new(false)})
		if got := (&Event{Reported: &r}).Needs(); got != min(format, 2) {
			t.Errorf("wrong required format for a report: log format %d, got %d", format, got)
		}
	}
}
