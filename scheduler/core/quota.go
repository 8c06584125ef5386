package core

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Quota limits what the preferred jobs of a role may take together. nil means no limit.
// Jobs with machines of their own (task.Dedicated) do not count.
type Quota struct {
	CPU  *float64   `json:"cpu,omitempty"`
	RAM  *task.Size `json:"ram,omitempty"`
	Disk *task.Size `json:"disk,omitempty"`
	GPU  *int       `json:"gpu,omitempty"`
}

// EveryRole is the role whose quota holds for each role that has none of its own.
const EveryRole = "*"

// QuotaSet gives a role another quota. One without any limit is deleted.
type QuotaSet struct {
	Role  string `json:"role"`
	Quota Quota  `json:"quota"`
}

// Amount is an amount of CPUs in thousandths, of RAM, disk and GPUs. It has integers, because
// they have the same sum in any order, and so on every node.
type Amount [4]int64

func (a Amount) plus(b Amount) Amount {
	for i := range a {
		a[i] += b[i]
	}
	return a
}

func (a Amount) times(n int) Amount {
	for i := range a {
		a[i] *= int64(n)
	}
	return a
}

func (a Amount) most(b Amount) Amount {
	for i := range a {
		a[i] = max(a[i], b[i])
	}
	return a
}

func (a Amount) least(b Amount) Amount {
	for i := range a {
		a[i] = min(a[i], b[i])
	}
	return a
}

func thousandths(cpu float64) int64 { return int64(math.Round(cpu * 1000)) }

// limits returns the quota as an Amount, with the greatest number for what has no limit.
func (q *Quota) limits() Amount {
	sum := Amount{math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64}
	if q.CPU != nil {
		sum[0] = thousandths(*q.CPU)
	}
	if q.RAM != nil {
		sum[1] = int64(*q.RAM)
	}
	if q.Disk != nil {
		sum[2] = int64(*q.Disk)
	}
	if q.GPU != nil {
		sum[3] = int64(*q.GPU)
	}
	return sum
}

// describe returns an amount of the resource with this index, in words.
func describe(resource int, n int64) string {
	switch resource {
	case 0:
		return fmt.Sprintf("%v CPUs", float64(n)/1000)
	case 1:
		return task.Size(n).String() + " of memory"
	case 2:
		return task.Size(n).String() + " of disk"
	}
	return fmt.Sprintf("%d GPUs", n)
}

// counted returns what one instance with this configuration takes of its role's quota.
func counted(c *Config) Amount {
	if c == nil || c.Job.Tier != task.Preferred || c.Job.Constraints[task.Dedicated] != "" {
		return Amount{}
	}
	r := c.Job.Task.Limits()
	return Amount{thousandths(r.CPU), int64(r.RAM), int64(r.Disk), int64(r.GPU)}
}

// reserves returns what a job takes of its role's quota: that of the instances that are to run,
// and of some others that are to be started. Between the runs of a schedule it takes as much as
// for a run. During an update each instance counts with the greater of what it was and what it
// is to be, and as many as may overlap count with both.
func (s *State) reserves(job *Job, started map[Slot]bool) (sum Amount) {
	each, some := map[int]Amount{}, false
	for revision, c := range job.Configs {
		each[revision] = counted(c)
		some = some || each[revision] != Amount{}
	}
	if !some {
		return Amount{}
	}
	u, next, size := job.Update, Amount{}, 0
	if u != nil {
		next, size = each[u.Revision], u.To
	} else if job.Scheduled() || job.Cron != nil && job.Cron.Waiting != nil {
		next, size = each[job.Revision], job.Configs[job.Revision].Job.Instances
	}
	changes := job.changes()
	overlaps, both := job.overlaps(), Amount{}
	for i := range max(job.Size, size) {
		slot, one := Slot{job.Key, i}, Amount{}
		if u != nil {
			one = each[u.before(i)]
		} else if inst := s.Instances[slot]; i < job.Size && (inst.Wanted == Runs || started[slot]) {
			one = each[job.revisionOf(inst)]
		}
		if i < size && changes(i) {
			if least := one.least(next); overlaps > 0 && least != (Amount{}) {
				both, overlaps = both.plus(least), overlaps-1
			}
			one = one.most(next)
		}
		sum = sum.plus(one)
	}
	return sum.plus(both)
}

// changes returns a function that reports whether an instance gets the configuration of the
// update in progress. If there is none, it always does.
func (j *Job) changes() func(instance int) bool {
	if j.Update == nil {
		return func(int) bool { return true }
	}
	changed := map[int]bool{}
	for _, i := range j.Update.Order {
		changed[i] = true
	}
	return func(i int) bool { return changed[i] }
}

// overlaps returns how many instances may have two tasks at a time during the update in
// progress: those in flight, and those that have failed.
func (j *Job) overlaps() int {
	if j.Update == nil {
		return 0
	}
	c := j.settings()
	if !c.Overlap {
		return 0
	}
	most := max(c.BatchSize, c.Canary)
	for _, size := range c.BatchSizes {
		most = max(most, size)
	}
	return most + c.MaxFailures
}

// Reserved returns what the jobs of each role take of their quotas.
func (s *State) Reserved() map[string]Amount {
	all := map[string]Amount{}
	for key, job := range s.Jobs {
		if sum := s.reserves(job, nil); sum != (Amount{}) {
			role, _, _ := key.Parts()
			all[role] = all[role].plus(sum)
		}
	}
	return all
}

// QuotaOf returns the quota of a role; nil if it has no limit.
func (s *State) QuotaOf(role string) *Quota {
	if q := s.Quotas[role]; q != nil {
		return q
	}
	return s.Quotas[EveryRole]
}

// afford refuses a change after which a job needs more than its role's quota leaves.
func (s *State) afford(key Key, need Amount) *Refusal {
	role, _, _ := key.Parts()
	quota := s.QuotaOf(role)
	if quota == nil || need == (Amount{}) {
		return nil
	}
	var others Amount
	for other, job := range s.Jobs {
		if of, _, _ := other.Parts(); of == role && other != key {
			others = others.plus(s.reserves(job, nil))
		}
	}
	for i, limit := range quota.limits() {
		if need[i] > 0 && others[i]+need[i] > limit {
			return refuse(Conflict, "the quota of %s is %s: its other preferred jobs take %s, and %s needs %s", role, describe(i, limit), describe(i, others[i]), key, describe(i, need[i]))
		}
	}
	return nil
}

// setQuota gives a role another quota, but none that its jobs exceed.
func (f *fold) setQuota(q *QuotaSet) *Refusal {
	if q.Role == "" {
		return refuse(Invalid, "a quota is that of a role: write %s for each role that has none of its own", EveryRole)
	}
	for i, limit := range q.Quota.limits() {
		if limit < 0 {
			return refuse(Invalid, "the quota of %s is %s: it cannot be negative", q.Role, describe(i, limit))
		}
	}
	quotas := maps.Clone(f.Quotas)
	made(&quotas)
	if quotas[q.Role] = &q.Quota; q.Quota == (Quota{}) {
		delete(quotas, q.Role)
	}
	after := &State{Quotas: quotas}
	reserved := f.Reserved()
	for _, role := range slices.Sorted(maps.Keys(reserved)) {
		sum, quota := reserved[role], after.QuotaOf(role)
		if quota == nil || quota == f.QuotaOf(role) {
			continue
		}
		for i, limit := range quota.limits() {
			if sum[i] > limit {
				return refuse(Conflict, "the preferred jobs of %s take %s, more than %s: end or scale some of them first", role, describe(i, sum[i]), describe(i, limit))
			}
		}
	}
	f.Quotas = quotas
	return nil
}
