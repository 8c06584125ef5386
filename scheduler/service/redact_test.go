package service

import (
	"reflect"
	"testing"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Every field of a job that can hold free text must declare whether it is secret.
func TestEveryTextFieldIsClassified(t *testing.T) {
	seen := map[reflect.Type]bool{}
	var visit func(name string, typ reflect.Type, tag string)
	visit = func(name string, typ reflect.Type, tag string) {
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			visit(name, typ.Elem(), tag)
		case reflect.Struct:
			if !seen[typ] {
				seen[typ] = true
				for f := range typ.Fields() {
					visit(typ.Name()+"."+f.Name, f.Type, f.Tag.Get("secret"))
				}
			}
		case reflect.String, reflect.Interface:
			enumeration := typ.Kind() == reflect.String && typ.PkgPath() != ""
			if secretRules[tag] == nil && (tag != "" || !enumeration) {
				t.Errorf(`%s needs a tag secret:"no", secret:"value" or another key of secretRules`, name)
			}
		}
	}
	visit("Job", reflect.TypeFor[task.Job](), "")
}

// An event has the summary as the executor has sent it, and reflection cannot see into its handles.
func TestLastFailureIsRedacted(t *testing.T) {
	failure := health.Failure{Process: "web", Output: "cannot reach postgres://ada:hunter2@db/shop"}
	got, changed := redact(newRedactor(), health.Summary{LastFailure: failure.Handle()})
	failure.Output = text.RedactURLs(failure.Output)
	if !changed || got.LastFailure.Value() != failure {
		t.Errorf("redact() = %s, %v; want the output %q", got.Encode(), changed, failure.Output)
	}
}
