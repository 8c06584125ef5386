package api

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// body parses a JSON body. Unknown fields are errors.
func (c *call) body(to any) error {
	d := json.NewDecoder(c.Body)
	d.DisallowUnknownFields()
	err := d.Decode(&to)
	if err == nil && to == nil {
		err = errors.New("it is null")
	} else if err == nil {
		if _, more := d.Token(); more == nil {
			err = errors.New("there is more behind it")
		} else if more != io.EOF {
			err = more
		}
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		field := wrong.Field
		return refusal(http.StatusBadRequest, field, "%s is a %s, which does not go there: a value of the kind %s does", orBody(field), wrong.Value, wrong.Type)
	}
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return long
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if err != nil {
		text := strings.TrimPrefix(err.Error(), "json: ")
		_, field, _ := strings.Cut(text, "unknown field ")
		return refusal(http.StatusBadRequest, strings.Trim(field, `"`), "read the body, which is to be JSON: %s", text)
	}
	return nil
}

func orBody(field string) string {
	if field == "" {
		return "the body"
	}
	return field
}

// one parses a job file that contains one job. key is the job in the request's path, or
// "".
func (c *call) one(key core.Key) (*file.Entry, error) {
	text, err := io.ReadAll(c.Body)
	if err != nil {
		return nil, err
	}
	f, err := file.Parse("body", text)
	var found *file.Contents
	if err == nil {
		found, err = f.Jobs(nil)
	}
	if err != nil {
		return nil, refusal(http.StatusBadRequest, "", "%v", err)
	}
	if n := len(found.Entries); n != 1 {
		return nil, refusal(http.StatusBadRequest, "jobs", "jobs has %d of them: a request is about one", n)
	}
	e := &found.Entries[0]
	switch is := core.KeyOf(e.Job); {
	case key != "" && key != is:
		return nil, refusal(http.StatusBadRequest, "jobs[0]", "jobs[0] is %s, and the request is about %s", is, key)
	case c.Cluster != "" && e.Job.Cluster != c.Cluster:
		return nil, refusal(http.StatusBadRequest, "jobs[0].cluster", "cluster is %s, and this is the scheduler of %s", e.Job.Cluster, c.Cluster)
	}
	if wrong := e.Job.Placeable(); len(wrong) > 0 {
		return nil, refusal(http.StatusBadRequest, "jobs[0]."+wrong[0].Path.String(), "%s", wrong[0].Sentence)
	}
	if names := e.Job.Task.UnboundImages(); len(names) > 0 {
		return nil, refusal(http.StatusBadRequest, "jobs[0].task.image", "the image %s has no digest, so instances could run different ones: write %[1]s@sha256:…, or use dewar job, which looks it up", names[0])
	}
	return e, c.instances("jobs[0].instances", core.KeyOf(e.Job), e.Job.Instances)
}

// instances returns an error if a job has too many instances, or none.
func (c *call) instances(field string, key core.Key, n int) error {
	if n < 1 {
		return refusal(http.StatusBadRequest, field, "instances of %s is %d: it must be positive; kill ends a job", key, n)
	}
	if n > c.Instances {
		return refusal(http.StatusBadRequest, field, "instances of %s is %d: a job may have %d here", key, n, c.Instances)
	}
	return nil
}

func (c *call) create() (any, error) {
	e, err := c.one("")
	if err != nil {
		return nil, err
	}
	switch check := c.URL.Query().Get("check"); check {
	case "true":
		done, err := c.check(core.KeyOf(e.Job))
		return done, c.alreadyThere(e, err)
	case "", "false":
		said := "created with " + many(e.Job.Instances, "instance")
		if e.Job.Everywhere {
			said = "created, with an instance on each machine that fits"
		}
		if e.Job.CronSchedule != "" {
			said += ", and due at " + e.Job.CronSchedule
		}
		if core.HasReadiness(e.Job) {
			c.Store.TryUpgrade(c.Context()) // with older nodes the job runs, too, and counts as ready
		}
		done, err := c.propose(core.Event{Created: &core.Created{Job: *e.Job, Ports: e.Ports}}, said)
		return done, c.alreadyThere(e, err)
	default:
		return nil, refusal(http.StatusBadRequest, "check", "check is %s: write true or false", task.Quote(check))
	}
}

// check reports whether a job could be created now. The actual decision is made when the
// event is applied.
func (c *call) check(key core.Key) (any, error) {
	runs := false
	cursor := c.Store.View(func(s *core.State) {
		runs = s.Jobs[key] != nil && s.Jobs[key].Scheduled()
		for i := 0; s.Jobs[key] != nil && i < s.Jobs[key].Size; i++ {
			runs = runs || s.Instances[core.Slot{Job: key, Instance: i}].Wanted == core.Runs
		}
	})
	if runs {
		return nil, &core.Refusal{Kind: core.Exists, Sentence: fmt.Sprintf("the job %s is there already", key)}
	}
	return v1.Done{Job: string(key), Said: "it could be created", Cursor: cursorText(cursor)}, nil
}

func many(n int, what string) string {
	if n == 1 {
		return "one " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

func (c *call) scale() (any, error) {
	var in v1.Scale
	if err := c.body(&in); err != nil {
		return nil, err
	}
	if err := c.instances("instances", c.key(), in.Instances); err != nil {
		return nil, err
	}
	return c.propose(core.Event{Scaled: &core.Scaled{Job: c.key(), Instances: in.Instances}},
		"scaled to "+many(in.Instances, "instance"))
}

func (c *call) restart() (any, error) {
	var in v1.Restart
	if err := c.body(&in); err != nil {
		return nil, err
	}
	if in.AtOnce < 0 {
		return nil, refusal(http.StatusBadRequest, "at_once", "at_once is %d: it must be positive", in.AtOnce)
	}
	if err := reason(in.Reason); err != nil {
		return nil, err
	}
	if err := rejectEmptyList(in.Instances); err != nil {
		return nil, err
	}
	return c.propose(core.Event{Restarted: &core.Restarted{Job: c.key(), Instances: in.Instances, AtOnce: in.AtOnce, Reason: in.Reason}},
		which(in.Instances)+" restarted")
}

func (c *call) kill() (any, error) {
	var in v1.Kill
	if err := c.body(&in); err != nil {
		return nil, err
	}
	if err := reason(in.Reason); err != nil {
		return nil, err
	}
	if err := rejectEmptyList(in.Instances); err != nil {
		return nil, err
	}
	return c.propose(core.Event{Killed: &core.Killed{Job: c.key(), Instances: in.Instances, Reason: in.Reason}},
		which(in.Instances)+" killed")
}

// rejectEmptyList rejects an empty list. A client that computed it does not mean all instances,
// which a missing list stands for.
func rejectEmptyList(instances []int) error {
	if instances != nil && len(instances) == 0 {
		return refusal(http.StatusBadRequest, "instances", "instances is an empty list: leave it out if all are meant")
	}
	return nil
}

func reason(text string) error {
	const most = 1000
	if len(text) > most {
		return refusal(http.StatusBadRequest, "reason", "reason has %d bytes: it may have %d", len(text), most)
	}
	return nil
}

func which(instances []int) string {
	switch len(instances) {
	case 0:
		return "all instances are being"
	case 1:
		return fmt.Sprintf("instance %d is being", instances[0])
	}
	return fmt.Sprintf("%d instances are being", len(instances))
}

// propose records an event for a client. The answer depends only on the request, so a
// repeated request gets the same answer as the first.
func (c *call) propose(e core.Event, said string) (any, error) {
	request, err := c.request(&e)
	if err != nil {
		return nil, err
	}
	e.At, e.By, e.Request = time.Now(), c.who.name, request
	key := About(&e)
	before := c.Store.View(func(*core.State) {})
	outcomes, err := c.Store.Propose(c.Context(), e)
	if err != nil {
		return nil, err
	}
	if outcomes[0].Refusal != nil {
		if outcomes[0].Refusal.Kind == core.Missing {
			if _, err := c.look(key); err != nil {
				return nil, err // its message may suggest a similar name
			}
		}
		return nil, outcomes[0].Refusal
	}
	return v1.Done{Job: string(key), Said: said, Again: outcomes[0].Again, Cursor: cursorText(before)}, nil
}

// request returns the key under which the log remembers this request. It consists of the
// client's name, its Idempotency-Key, and a hash of the request. The same Idempotency-Key
// with another request is an error.
func (c *call) request(what any) (string, error) {
	key := c.Header.Get("Idempotency-Key")
	if key == "" {
		return "", nil
	}
	if printable(key) != key {
		return "", refusal(http.StatusBadRequest, "Idempotency-Key", "Idempotency-Key is to have at most 100 letters, digits and signs, without spaces")
	}
	text, err := json.Marshal(what)
	if err != nil {
		return "", err
	}
	prefix := c.who.name + " " + key + " "
	request := fmt.Sprintf("%s%x", prefix, sha256.Sum256(text))[:len(prefix)+16]
	other := false
	c.Store.View(func(s *core.State) {
		if _, again := s.Requests[request]; again {
			return
		}
		for known := range s.Requests {
			other = other || strings.HasPrefix(known, prefix)
		}
	})
	if other {
		return "", refusal(http.StatusUnprocessableEntity, "Idempotency-Key", "Idempotency-Key %s was there with another request: use one for each", task.Quote(key))
	}
	return request, nil
}

func (c *call) diff() (any, error) {
	key := c.key()
	e, err := c.one(key)
	if err != nil {
		return nil, err
	}
	out := v1.Diff{Job: string(key), Lines: []string{}}
	var now *core.Job
	c.Store.View(func(s *core.State) { now = s.Jobs[key] })
	if now == nil {
		out.New = true
		return out, nil
	}
	out.Lines = append(out.Lines, c.differences(now, e.Job)...)
	return out, nil
}

// differences says how a job in a file differs from one that exists.
func (c *call) differences(now *core.Job, to *task.Job) []string {
	is := now.Configs[now.Revision].Job
	is.Instances = sizeOf(now)
	c.hideSecrets(&is, to)
	return task.DiffJobs(is, *to)
}
