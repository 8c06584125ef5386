package service

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// fieldRule decides whether a limited token may give a field of a job a value, which may be the
// zero value. It returns "" if so, and otherwise the rest of a sentence that begins with the field.
type fieldRule func(j *task.Job, value reflect.Value) (problem string)

// deny returns the rule for a field that must not be set.
func deny(reason string) fieldRule {
	return func(_ *task.Job, v reflect.Value) string {
		isCollection := v.Kind() == reflect.Slice || v.Kind() == reflect.Map
		if v.IsZero() || (isCollection && v.Len() == 0) {
			return ""
		}
		return "is not allowed: " + reason
	}
}

// restrict returns the rule for a field of type T.
func restrict[T any](check func(*task.Job, T) string) fieldRule {
	return func(j *task.Job, v reflect.Value) string { return check(j, v.Interface().(T)) }
}

// require returns the rule for a field of type T whose value must satisfy ok.
func require[T any](ok func(T) bool, problem string) fieldRule {
	return restrict(func(_ *task.Job, value T) string {
		if ok(value) {
			return ""
		}
		return problem
	})
}

func atLeast(limit int) fieldRule {
	return require(func(n *int) bool { return n == nil || *n >= limit }, fmt.Sprint("must be at least ", limit))
}

func atMost(limit int) fieldRule {
	return require(func(n int) bool { return n <= limit }, fmt.Sprint("must be at most ", limit))
}

// ruleFor returns the rule for a field of a struct type, and whether the field is classified.
func ruleFor(owner reflect.Type, name string) (_ fieldRule, classified bool) {
	if rule, ok := restrictedFields[owner.Name()+"."+name]; ok {
		return rule, true
	}
	if slices.Contains(strings.Fields(allowedFields[owner.Name()]), name) {
		return func(*task.Job, reflect.Value) string { return "" }, true
	}
	return deny("it is not known to be safe"), false
}

// privilegedFields returns the fields of a job that a limited token may not use.
func privilegedFields(j *task.Job) task.Problems {
	w := fieldWalker{job: j}
	w.walk(nil, reflect.ValueOf(j))
	return w.problems
}

// fieldWalker applies the field rules to all structs in a value.
type fieldWalker struct {
	job      *task.Job
	problems task.Problems
}

func (w *fieldWalker) walk(at task.Path, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		w.walk(at, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.walk(at.With(i), v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			w.walk(at.With(fmt.Sprint(key)), value)
		}
	case reflect.Struct:
		w.walkStruct(at, v)
	}
}

func (w *fieldWalker) walkStruct(at task.Path, v reflect.Value) {
	for f, value := range v.Fields() {
		if f.Anonymous {
			w.walk(at, value)
			continue
		}
		name := jsonName(f)
		rule, _ := ruleFor(v.Type(), name)
		if problem := rule(w.job, value); problem != "" {
			w.problems = append(w.problems, task.Problem{Path: at.With(name), Sentence: problem})
		} else {
			w.walk(at.With(name), value)
		}
	}
}

// jsonName returns the name of a struct field in JSON.
func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return cmp.Or(name, f.Name)
}
