package thrift

import (
	"cmp"
	"errors"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Aurora cannot express an unlimited quota. These amounts, and greater ones, represent it.
const (
	unlimitedCPU  float64   = 1e9
	unlimitedSize task.Size = 1 << 60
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

func limitsOf(q *fsm.Quota) task.Resources {
	q = cmp.Or(q, &fsm.Quota{})
	return task.Resources{CPU: *cmp.Or(q.CPU, new(unlimitedCPU)), RAM: *cmp.Or(q.RAM, new(unlimitedSize)), Disk: *cmp.Or(q.Disk, new(unlimitedSize))}
}

func (c *call) getQuota(role field1[string], out *result) error {
	if role.Value == "" {
		return errors.New("no role specified")
	}
	type pool struct{ preferred, dedicated bool }
	used := map[pool]task.Resources{}
	for _, t := range c.findTasks(taskQuery{Role: role.Value}) {
		if j := &t.config.Job; t.Status.Active() {
			p, r := pool{j.Tier == task.Preferred, j.IsDedicated()}, j.Task.Limits()
			used[p] = task.Resources{CPU: used[p].CPU + r.CPU, RAM: used[p].RAM + r.RAM, Disk: used[p].Disk + r.Disk}
		}
	}
	var limits task.Resources
	c.reader.View(func(s *fsm.State) {
		limits = limitsOf(s.QuotaOf(role.Value))
		a := s.ChargedQuotas()[role.Value] // includes what updates and cron runs will need
		used[pool{preferred: true}] = task.Resources{CPU: float64(a[0]) / 1000, RAM: task.Size(a[1]), Disk: task.Size(a[2])}
	})
	usage := func(preferred, dedicated bool) aggregate {
		return aggregate{resourcesOf(used[pool{preferred, dedicated}])}
	}
	out.Quota = &quotaResult{aggregate{resourcesOf(limits)}, usage(true, false), usage(false, false), usage(true, true), usage(false, true)}
	return nil
}

type quotaArgs struct {
	Role  string    `thrift:"1"`
	Quota aggregate `thrift:"2"`
}

// setQuota preserves the GPU limit, which Aurora's quotas do not have.
func (c *call) setQuota(in quotaArgs, _ *result) error {
	var cpu, ram, disk bool
	for _, r := range in.Quota.Resources {
		cpu = cpu || r.NumCPUs != nil
		ram = ram || r.RAMMB != nil
		disk = disk || r.DiskMB != nil
	}
	sum := in.Quota.Resources.Sum()
	if !cpu || !ram || !disk || len(in.Quota.Resources) != 3 || !(sum.CPU >= 0) {
		return errors.New("invalid quota: expected exactly one non-negative value each for numCpus, ramMb and diskMb")
	}
	q := fsm.Quota{CPU: limitOrNil(sum.CPU, unlimitedCPU), RAM: limitOrNil(sum.RAM, unlimitedSize), Disk: limitOrNil(sum.Disk, unlimitedSize)}
	c.reader.View(func(s *fsm.State) { q.GPU = cmp.Or(s.QuotaOf(in.Role), &q).GPU })
	return c.propose(fsm.Event{QuotaSet: &fsm.QuotaSet{Role: in.Role, Quota: q}})
}

func limitOrNil[T cmp.Ordered](limit, unlimited T) *T {
	if limit < unlimited {
		return &limit
	}
	return nil
}
