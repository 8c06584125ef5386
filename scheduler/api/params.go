package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// caller returns the sender of a mutating request.
func (c *call) caller() service.Caller {
	return service.Caller{
		Principal:      c.principal,
		IdempotencyKey: c.r.Header.Get("Idempotency-Key"),
		IfVersion:      c.query("if_version"),
		Deployment:     c.r.Header.Get(v1.DeploymentHeader),
		PendingJobs:    c.r.Header.Get(v1.PendingJobsHeader),
	}
}

// jobKey returns the job key in the request path.
func (c *call) jobKey() fsm.Key {
	return fsm.Key(c.r.PathValue("role") + "/" + c.r.PathValue("environment") + "/" + c.r.PathValue("name"))
}

func (c *call) query(name string) string { return c.r.URL.Query().Get(name) }

// intParam returns a non-negative integer query parameter, or fallback if it is absent.
func (c *call) intParam(name string, fallback int) (int, error) {
	value := c.query(name)
	if value == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < 0 || n > math.MaxInt32 {
		return 0, invalidf(name, "invalid %s %s: expected a non-negative integer", name, task.Quote(value))
	}
	return n, nil
}

// intListParam returns a query parameter with comma-separated integers, or nil if it is absent.
func (c *call) intListParam(name string) ([]int, error) {
	value := c.query(name)
	if value == "" {
		return nil, nil
	}
	var list []int
	for field := range strings.SplitSeq(value, ",") {
		n, err := strconv.Atoi(field)
		if err != nil {
			return nil, invalidf(name, "invalid %s %s: expected comma-separated numbers (example: 0,3,4)", name, task.Quote(value))
		}
		list = append(list, n)
	}
	return list, nil
}

// boolParam returns a Boolean query parameter, or false if it is absent.
func (c *call) boolParam(name string) (bool, error) {
	value := c.query(name)
	if value != "" && value != "true" && value != "false" {
		return false, invalidf(name, "invalid %s %s: must be true or false", name, task.Quote(value))
	}
	return value == "true", nil
}

// checkQuery rejects unknown and repeated query parameters.
func checkQuery(rawQuery string, allowed []parameter) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return invalidf("", "invalid query: %v", err)
	}
	var names []string
	for _, p := range allowed {
		names = append(names, p.name)
	}
	for name, values := range query {
		if len(values) > 1 {
			return invalidf(name, "query parameter %s is specified %d times", task.Quote(name), len(values))
		}
		if slices.Contains(names, name) {
			continue
		}
		hint := ""
		if nearest := task.Nearest(name, names); nearest != "" {
			hint = "; did you mean " + nearest + "?"
		}
		return invalidf(name, "unknown query parameter %s%s", task.Quote(name), hint)
	}
	return nil
}

// decodeBody decodes a JSON request body. It rejects unknown fields.
func decodeBody[T any](body []byte) (in T, err error) {
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	var decoded *T
	if err := d.Decode(&decoded); err != nil {
		return in, decodeError(err)
	}
	if decoded == nil {
		return in, invalidf("", "invalid JSON body: expected an object, but found null")
	}
	if _, err := d.Token(); err != io.EOF {
		return in, invalidf("", "invalid JSON body: unexpected data after the object")
	}
	return *decoded, nil
}

func decodeError(err error) *statusError {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return invalidf(e.Field, "invalid %s: expected %s, but found %s", cmp.Or(e.Field, "body"), e.Type, e.Value)
	}
	if errors.Is(err, io.EOF) {
		return invalidf("", "the request body is empty; expected a JSON object")
	}
	message := strings.TrimPrefix(err.Error(), "json: ")
	_, field, _ := strings.Cut(message, "unknown field ") // encoding/json has no type for this error
	return invalidf(strings.Trim(field, `"`), "invalid JSON body: %s", message)
}
