package executor

import (
	"cmp"
	"context"
	"net"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// place returns what is known about the place where a task is to run, from this machine and from
// the agent.
func (b *executor) place(ctx context.Context, t session.Task) (taskinfo.Place, error) {
	s := b.session.State()
	at := b.Place
	at.Dir = b.Supervisor.Dir
	at.Hostname, at.ContainerID, at.At = cmp.Or(at.Hostname, s.Hostname), s.Container, t.At.Wall
	if host, _, err := net.SplitHostPort(b.Agent.Endpoint); err == nil {
		at.IP = host
	}
	self, err := sandbox.LookUp("")
	if err != nil {
		return at, err
	}
	at.User, at.Root = self.Name, self.UID == 0
	at.LookUp = func(name string) (string, error) {
		user, err := sandbox.LookUp(name)
		return user.String(), err
	}
	c := &b.Supervisor
	at.CheckIsolation = func(t *task.Task) error {
		return container.AvailableFor(t, cmp.Or(c.ContainerBinary, container.Find(c.SupervisorBinary)))
	}
	at.Groups, at.GroupsWhy = b.groups(ctx)
	return at, nil
}
