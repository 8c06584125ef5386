package fsm

import (
	"reflect"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// NewConfig returns the configuration that an update to job would create, as far as SameTasks is concerned.
func NewConfig(job task.Job) *Config {
	return &Config{Job: job, ComparesKeepLogs: true}
}

// SameTasks reports whether the tasks of two configurations are the same: whether the jobs differ
// only in fields with the tag replace:"no". See also Config.ComparesKeepLogs.
func SameTasks(a, b *Config) bool {
	if a.Origin != nil && b.Origin != nil && a.Origin.Version != b.Origin.Version {
		return false
	}
	if a == b {
		return true
	}
	// The diff is over half of the cost of a job's status during an update, so the common cases avoid it.
	if !slices.EqualFunc(a.Job.Task.Processes, b.Job.Task.Processes, sameCommand) {
		return false
	}
	first, second := taskSettings(a.Job), taskSettings(b.Job)
	if !a.ComparesKeepLogs && !b.ComparesKeepLogs {
		first.Task.KeepLogs = nil
		second.Task.KeepLogs = nil
	}
	return reflect.DeepEqual(first, second) || len(task.DiffJobs(first, second)) == 0
}

// sameCommand compares runes, because the diff does not distinguish invalid bytes either.
func sameCommand(a, b task.Process) bool {
	return slices.Equal([]rune(a.Cmdline), []rune(b.Cmdline))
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
