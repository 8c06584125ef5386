package service

import (
	"maps"
	"reflect"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Redact returns a value without the secrets that the principal may not see, and whether it had
// any. job is the job that the value belongs to, or NoJob. Redact does not modify the value, and
// ignores unexported fields.
//
// Secrets require the deploy role, because the read role is given to monitoring programs. The
// tag "secret" on a field determines what is hidden; see secretRules. Any other text can quote a
// URL with credentials, such as the last line that a task wrote to stderr.
func Redact[T any](p Principal, job fsm.Key, value T) (_ T, changed bool) {
	if p.Can(Deploy, job) {
		return value, false
	}
	return redact(newRedactor(), value)
}

// RedactAcrossJobs is Redact for a value about many jobs. It keeps each struct of type Part in the
// value as it is if the principal may see the secrets of its job, which jobOf returns.
func RedactAcrossJobs[Part, T any](p Principal, value T, jobOf func(Part) fsm.Key) T {
	if p.Can(Deploy, NoJob) {
		return value
	}
	r := newRedactor()
	if p.IsLimited() {
		r.keep = func(v reflect.Value) bool {
			return v.Type() == reflect.TypeFor[Part]() && p.Can(Deploy, jobOf(v.Interface().(Part)))
		}
	}
	value, _ = redact(r, value)
	return value
}

// redacted is Redact for the result of an operation.
func redacted[T any](p Principal, job fsm.Key, result T) T {
	result, _ = Redact(p, job, result)
	return result
}

// HideSecrets replaces the secrets in jobs that the principal may not see, and returns the
// sorted names of those fields. Call it on both jobs before they are compared for a client,
// because a comparison would let the client guess values.
func HideSecrets(p Principal, jobs ...*task.Job) (hidden []string) {
	r := newRedactor()
	for _, j := range jobs {
		if !p.Can(Deploy, fsm.KeyOf(j)) {
			*j, _ = redact(r, *j)
		}
	}
	return slices.Sorted(maps.Keys(r.hidden))
}
