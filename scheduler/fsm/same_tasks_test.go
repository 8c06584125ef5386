package fsm

import (
	"reflect"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// Apply calls SameTasks, so a released field must stay on its side of this list.
func TestSameTasksForEveryField(t *testing.T) {
	want := []string{"Instances", "Contact", "Update", "SLA", "RestartBudget.MaxUnavailable", "RescheduleAfter", "Compatibility", "Task.KeepLogs", "Omitted", "EnvFileNames"} // see TestSameTasksWithKeepLogs

	newConfig := func() *Config { return &Config{Job: task.Job{RestartBudget: &task.RestartBudget{}}} }
	var got []string
	check := func(prefix string, part func(*task.Job) any) {
		for field := range reflect.TypeOf(part(&newConfig().Job)).Elem().Fields() {
			changed := newConfig()
			changeValue(t, reflect.ValueOf(part(&changed.Job)).Elem().FieldByIndex(field.Index))
			if SameTasks(newConfig(), changed) {
				got = append(got, prefix+field.Name)
			}
			if reflect.DeepEqual(changed, newConfig()) {
				t.Errorf("SameTasks modified %s%s of its argument", prefix, field.Name)
			}
		}
	}
	check("", func(j *task.Job) any { return j })
	check("RestartBudget.", func(j *task.Job) any { return j.RestartBudget })
	check("Task.", func(j *task.Job) any { return &j.Task })
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("tasks are kept after a change of %v, want %v", got, want)
	}
}

func TestSameTasksWithKeepLogs(t *testing.T) {
	keeping := task.Job{Task: task.Task{KeepLogs: []string{"web"}}}
	stored := &Config{Job: keeping}
	for updated, want := range map[*Config]bool{{}: true, NewConfig(task.Job{}): false} {
		if SameTasks(stored, updated) != want || SameTasks(updated, stored) != want {
			t.Errorf("ComparesKeepLogs is %t: want SameTasks to be %t if keep_logs is removed", updated.ComparesKeepLogs, want)
		}
	}
	if !SameTasks(stored, NewConfig(keeping)) {
		t.Error("an unchanged job has other tasks")
	}
}

// changeValue gives a zero value another value, and sets a pointer to nil if it is not.
func changeValue(t *testing.T, v reflect.Value) {
	switch {
	case !v.IsZero():
		v.SetZero()
	case v.CanInt():
		v.SetInt(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case v.Kind() == reflect.Struct:
		changeValue(t, v.Field(0))
	default:
		t.Fatalf("cannot change a value of type %s", v.Type())
	}
}
