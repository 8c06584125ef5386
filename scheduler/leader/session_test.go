package leader

import (
	"io"
	"reflect"
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Whatever a session holds, the next one starts as if it were the first.
func TestSubscribedReplacesSession(t *testing.T) {
	h := newHarness()
	commands(`create WEB 3 service; update WEB 3 cpu=2`)(h) // a pool with placed tasks cannot be compared
	l := New(&h.s, place.Config{Seed: 1})
	l.Subscribed(h.now)
	first := l.session

	l.session = session{}
	fill(reflect.ValueOf(&l.session).Elem())
	l.Subscribed(h.now)

	for _, name := range differingFields(&first, &l.session) {
		t.Errorf("session.%s depends on the previous session", name)
	}
}

// A field outside the session survives a subscription without any code that says so. This list makes
// that a decision.
func TestFieldsThatSurviveSession(t *testing.T) {
	unchanged := []string{
		"state", "config", "identity",
		"queues", "tasksOn", "hasRankedJobs", "avoided", "drains", "everyHost", "moveChecks", "unassigned",
		"followUps", "lateOverlaps",
		"schedules", "oneOffs", "coordinators",
		"turns", "firstSearchJob",
		"dirtyQueues", "hasNewOffers", "searchAwaitsOffers", "outdated", "outdatedTasks", "caughtUp",
	}
	changed := []string{"session", "earmarks", "restartTrackers"}

	var before, after Leader
	for _, l := range []*Leader{&before, &after} {
		fill(reflect.ValueOf(l).Elem())
		l.state = &fsm.State{}
		l.earmarks.stale = nil // so that invalidateAll shows
		l.restartTrackers["old"].next = testStart
	}
	after.Subscribed(testStart)

	differing := differingFields(&before, &after)
	for field := range reflect.TypeFor[Leader]().Fields() {
		switch name := field.Name; {
		case slices.Contains(changed, name):
			if !slices.Contains(differing, name) {
				t.Errorf("Subscribed has left Leader.%s unchanged", name)
			}
		case !slices.Contains(unchanged, name):
			t.Errorf("Leader.%s survives a session: move it to session, or say why it must and list it here", name)
		case slices.Contains(differing, name):
			t.Errorf("Subscribed has changed Leader.%s, which must survive a session", name)
		}
	}
}

// A new master that reports a PARTITIONED task as such changes nothing in the State. The task must still be
// reconciled, or the return of its agent could go unnoticed.
func TestPartitionedTaskIsReconciledInNextSession(t *testing.T) {
	h := newHarness()
	commands(`create WEB 1 service reschedule=false; start; lead; decide; unreachable #1; disconnect`)(h)
	id := h.taskID("#1")
	h.l.Subscribed(h.now)
	commands(`decide; decide`)(h)
	h.l.Confirm(h.now, fsm.Reported{Task: id, Status: fsm.TaskPartitioned})

	call := h.l.Decide(h.now.Add(unreportedReconcileInterval)).Reconcile
	if call == nil || call.All || len(call.Tasks) != 1 || call.Tasks[0].ID != id {
		t.Errorf("got the reconciliation %+v, want one of only %s", call, id)
	}
}

// fill sets a zero value, and each field of a struct, to something other than zero. Maps and slices get one
// element, and pointers point to a zero value.
func fill(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(testStart.Add(-time.Hour)))
	case v.Type() == reflect.TypeFor[error]():
		v.Set(reflect.ValueOf(io.EOF))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(accessibleField(v, i))
		}
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i))
		}
	case v.Kind() == reflect.Map:
		key := reflect.New(v.Type().Key()).Elem()
		element := reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case v.Kind() == reflect.String:
		v.SetString("old")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1)
	default:
		panic("cannot fill a " + v.Type().String())
	}
}

// differingFields returns the names of the fields in which two structs differ.
func differingFields[T any](a, b *T) (names []string) {
	x := reflect.ValueOf(a).Elem()
	y := reflect.ValueOf(b).Elem()
	for i := range x.NumField() {
		if !reflect.DeepEqual(accessibleField(x, i).Interface(), accessibleField(y, i).Interface()) {
			names = append(names, x.Type().Field(i).Name)
		}
	}
	return names
}

// accessibleField returns a field of an addressable struct, which can be read and set even if it is unexported.
func accessibleField(v reflect.Value, i int) reflect.Value {
	field := v.Field(i)
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}
