package aurora

import (
	"cmp"
	"errors"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// Aurora has no word for a quota without a limit. These amounts, and greater ones, stand for it.
const (
	anyCPU  float64   = 1e9
	anySize task.Size = 1 << 60
)

type aggregate struct {
	Resources wire.Resources `thrift:"4,set"`
}

type quotaResult struct {
	Quota                aggregate `thrift:"1"`
	Preferred            aggregate `thrift:"2"`
	Preemptible          aggregate `thrift:"3"`
	PreferredDedicated   aggregate `thrift:"4"`
	PreemptibleDedicated aggregate `thrift:"5"`
}

func limitsOf(q *core.Quota) task.Resources {
	q = cmp.Or(q, &core.Quota{})
	return task.Resources{CPU: *cmp.Or(q.CPU, new(anyCPU)), RAM: *cmp.Or(q.RAM, new(anySize)), Disk: *cmp.Or(q.Disk, new(anySize))}
}

func (c *call) getQuota(role first[string], out *result) error {
	if role.Value == "" {
		return errors.New("no role is named")
	}
	type pool struct{ preferred, dedicated bool }
	taken := map[pool]task.Resources{}
	for _, t := range c.find(taskQuery{Role: role.Value}) {
		if j := &t.config.Job; t.Status.Active() {
			p, r := pool{j.Tier == task.Preferred, j.Constraints[task.Dedicated] != ""}, j.Task.Limits()
			taken[p] = task.Resources{CPU: taken[p].CPU + r.CPU, RAM: taken[p].RAM + r.RAM, Disk: taken[p].Disk + r.Disk}
		}
	}
	var limits task.Resources
	c.Store.View(func(s *core.State) {
		limits = limitsOf(s.QuotaOf(role.Value))
		a := s.Reserved()[role.Value] // with what updates and schedules will need
		taken[pool{preferred: true}] = task.Resources{CPU: float64(a[0]) / 1000, RAM: task.Size(a[1]), Disk: task.Size(a[2])}
	})
	of := func(preferred, dedicated bool) aggregate {
		return aggregate{resourcesOf(taken[pool{preferred, dedicated}])}
	}
	out.Quota = &quotaResult{aggregate{resourcesOf(limits)}, of(true, false), of(false, false), of(true, true), of(false, true)}
	return nil
}

type quotaArgs struct {
	Role  string    `thrift:"1"`
	Quota aggregate `thrift:"2"`
}

// setQuota keeps the limit of GPUs, which Aurora does not have.
func (c *call) setQuota(in quotaArgs, _ *result) error {
	var cpu, ram, disk bool
	for _, r := range in.Quota.Resources {
		cpu, ram, disk = cpu || r.NumCPUs != nil, ram || r.RAMMB != nil, disk || r.DiskMB != nil
	}
	sum := in.Quota.Resources.Sum()
	if !cpu || !ram || !disk || len(in.Quota.Resources) != 3 || !(sum.CPU >= 0) {
		return errors.New("a quota has numCpus, ramMb and diskMb, each once and from 0 on")
	}
	q := core.Quota{CPU: below(sum.CPU, anyCPU), RAM: below(sum.RAM, anySize), Disk: below(sum.Disk, anySize)}
	c.Store.View(func(s *core.State) { q.GPU = cmp.Or(s.QuotaOf(in.Role), &q).GPU })
	return c.propose(core.Event{QuotaSet: &core.QuotaSet{Role: in.Role, Quota: q}})
}

func below[T cmp.Ordered](limit, none T) *T {
	if limit < none {
		return &limit
	}
	return nil
}
