package core

import (
	"reflect"

	"github.com/dewarhq/dewar/task"
)

// SameTasks reports whether the tasks of two configurations are the same: whether the jobs differ
// only in fields with the tag replace:"no".
func SameTasks(a, b *Config) bool {
	if a.Origin != nil && b.Origin != nil && a.Origin.Version != b.Origin.Version {
		return false
	}
	return a == b || len(task.DiffJobs(taskSettings(a.Job), taskSettings(b.Job))) == 0
}

func taskSettings(j task.Job) task.Job {
	clearSchedulerSettings(reflect.ValueOf(&j).Elem())
	return j
}

// clearSchedulerSettings zeroes the fields with the tag replace:"no" in a struct and the structs
// that it holds. It copies what pointers refer to, because configurations are shared.
func clearSchedulerSettings(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		clone := reflect.New(v.Type().Elem())
		clone.Elem().Set(v.Elem())
		clearSchedulerSettings(clone.Elem())
		v.Set(clone)
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.Tag.Get("replace") == "no" {
				value.SetZero()
			} else if field.IsExported() {
				clearSchedulerSettings(value)
			}
		}
	}
}
