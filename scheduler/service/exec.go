package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/oneoff"
)

const (
	// oneOffPartitionDelay is how long a one-off command may be unreachable. It is killed if it
	// returns later.
	oneOffPartitionDelay = 10 * time.Minute
)

var storageTemplateRE = regexp.MustCompile(`\{\{ *storage\.([a-z0-9_-]+) *\}\}`)

// Exec creates a one-off job that runs a command with the current configuration of a job. The
// result names the new job, which is stopped unless KeepAlive is called for it.
func (s *Service) Exec(ctx context.Context, c Caller, key fsm.Key, in v1.Exec) (v1.Done, error) {
	if err := s.authorizeOnLeader(c.Principal, Deploy, key); err != nil {
		return v1.Done{}, err
	}
	if len(in.Command) == 0 || in.Command[0] == "" {
		return v1.Done{}, errorf(Invalid, "command", "the command is empty")
	}
	if s.logRelay == nil && !in.Interactive {
		return v1.Done{}, ErrNoObservers
	}
	parent := findJob(s.store, key)
	if parent == nil {
		return v1.Done{}, s.jobNotFound(key)
	}
	original := parent.CurrentJob()
	created, err := deriveOneOff(&original, in)
	if err != nil {
		return v1.Done{}, errorf(Invalid, "process", "job %s: %v", key, err)
	}
	id := sha256.Sum256([]byte(c.Name + " " + cmp.Or(c.IdempotencyKey, rand.Text()))) // a retry gets the same name
	created.Job.Name = fmt.Sprintf("%.200s%s-%.4x", original.Name, oneoff.Marker, id)
	if err := s.validateJob(&created.Job); err != nil {
		return v1.Done{}, err
	}
	c.request = []any{key, in}
	done, err := s.propose(ctx, c, fsm.Event{Created: created}, "created to run "+created.OneOff)
	done.Warning = "" // the warnings about a job concern its deployment
	if len(original.Task.Storage) > 0 {
		done.Warning = "the command does not have the storage of " + string(key)
	}
	return done, err
}

// deriveOneOff returns the event that creates a one-off job, except for its name. The job has the
// default tier, so that it preempts no service and requires no quota.
func deriveOneOff(original *task.Job, in v1.Exec) (*fsm.Created, error) {
	var argv, quoted []string
	for _, arg := range in.Command {
		argv = append(argv, task.Escape(arg))
		quoted = append(quoted, text.ShellQuote(arg))
	}
	if in.Interactive {
		argv = oneoff.Placeholder()
	}
	derived, err := oneoff.Derive(&original.Task, in.Process, argv)
	if err != nil {
		return nil, err
	}
	job := task.DefaultJob()
	job.Role = original.Role
	job.Environment = original.Environment
	job.Cluster = original.Cluster
	job.Constraints = original.Constraints
	job.Compatibility = original.Compatibility
	job.Priority = min(0, original.Priority)
	job.PartitionPolicy.Delay = task.Duration(oneOffPartitionDelay)
	job.Task, err = oneoff.WithoutStorage(derived, func(data string) string {
		return storageTemplateRE.ReplaceAllString(data, oneoff.MissingStorage+"$1")
	})
	if err != nil {
		return nil, err
	}
	data, err := task.Assignment{Task: job.Task}.Encode()
	if err != nil {
		return nil, err
	}
	assigned, err := task.ReadAssignment(data)
	return &fsm.Created{Job: job, Ports: assigned.PortNames(), OneOff: strings.Join(quoted, " ")}, err
}

// KeepAlive renews the lease of a one-off job.
func (s *Service) KeepAlive(p Principal, key fsm.Key) (v1.Done, error) {
	if err := s.authorizeOnLeader(p, Deploy, key); err != nil {
		return v1.Done{}, err
	}
	if j := findJob(s.store, key); j == nil || !j.IsOneOff() {
		return v1.Done{}, errorf(NotFound, "", "no one-off job %s", key)
	}
	if s.config.Loop.KeepAlive != nil {
		s.config.Loop.KeepAlive(key)
	}
	return v1.Done{Job: string(key), Said: "kept alive", Cursor: formatCursor(s.node.cursor())}, nil
}
