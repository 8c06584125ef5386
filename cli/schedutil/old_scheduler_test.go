package schedutil

import (
	"cmp"
	"fmt"
	"net/http"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

func TestOldSchedulerErrors(t *testing.T) {
	for message, want := range map[string]string{
		`invalid JSON body: unknown field "now"`:                       `the scheduler is too old for the field "now"; upgrade it`,
		`body:1:9: storage has no field "user"; valid fields: name`:    `the scheduler is too old for the field "user"; upgrade it`,
		`{{task.address}} is not bound; use --bind task.address=VALUE`: `the scheduler is too old for {{task.address}}; upgrade it`,
		`{{task.sandbox}} is not bound; use --bind task.sandbox=VALUE`: `the scheduler is too old for {{task.sandbox}}; upgrade it`,
		`{{storage.data}} has no value; give it one with --bind`:       `the scheduler is too old for {{storage.data}}; upgrade it`,
		`too many instances`: "",
	} {
		rejection := &client.StatusError{Code: http.StatusBadRequest, Refusal: v1.Refusal{Error: message}}
		err := WithExitCode(WithExitCode(fmt.Errorf("job web: %w", rejection)))
		if want := "job web: " + cmp.Or(want, message); err.Error() != want || client.StatusCode(err) != http.StatusBadRequest {
			t.Errorf("got %q, want %q with status 400", err, want)
		}
	}
}

func TestMissingRouteIsExplained(t *testing.T) {
	for message, want := range map[string]string{
		`path "/v1/jobs/www/prod/web/restart/cancel" not found; see /v1/openapi.json for the routes`: "the scheduler is too old for --cancel; upgrade it",
		`job www/prod/web not found`: "",
	} {
		err := ExplainOldScheduler(&client.StatusError{Code: http.StatusNotFound, Refusal: v1.Refusal{Error: message}}, "--cancel")
		if want := cmp.Or(want, message); err.Error() != want {
			t.Errorf("got %q, want %q", err, want)
		}
	}
}
