package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// Preferred jobs can preempt all others, so a quota limits how much of them a role may have. A job
// is charged for its wanted instances, not for its placed tasks. A request that exceeds the quota
// is thus rejected at once, and the replacement of a task, or a rollback, never needs more.
//
// Apply enforces the rules in this file. Package service adds those for storage (query.CheckReservations).

// Quota limits the total resources of a role's preferred jobs and, through query.CheckReservations, of its
// reservations. A nil field means no limit. Jobs on dedicated hosts (task.Dedicated) do not count.
type Quota struct {
	CPU  *float64   `json:"cpu,omitempty"`
	RAM  *task.Size `json:"ram,omitempty"`
	Disk *task.Size `json:"disk,omitempty"`
	GPU  *int       `json:"gpu,omitempty"`
}

// EveryRole is the role whose quota applies to roles without their own.
const EveryRole = "*"

// QuotaSet sets the quota of a role. A quota without any limit is deleted.
type QuotaSet struct {
	Role  string `json:"role"`
	Quota Quota  `json:"quota"`
}

// Amount holds milli-CPUs, RAM, disk and GPUs. It uses integers so that sums do not depend on
// the order of addition and are identical on every node.
type Amount [4]int64

func (a Amount) Plus(b Amount) Amount {
	for i := range a {
		a[i] += b[i]
	}
	return a
}

func (a Amount) Times(n int) Amount {
	for i := range a {
		a[i] *= int64(n)
	}
	return a
}

func (a Amount) Max(b Amount) Amount {
	for i := range a {
		a[i] = max(a[i], b[i])
	}
	return a
}

func (a Amount) min(b Amount) Amount {
	for i := range a {
		a[i] = min(a[i], b[i])
	}
	return a
}

func MilliCPU(cpu float64) int64 { return int64(math.Round(cpu * 1000)) }

// Limits returns the quota as an Amount, with math.MaxInt64 for unlimited resources.
func (q *Quota) Limits() Amount {
	sum := Amount{math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64}
	if q.CPU != nil {
		sum[0] = MilliCPU(*q.CPU)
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

// FormatResource formats an amount of the resource with the given index in Amount.
func FormatResource(resource int, n int64) string {
	switch resource {
	case 0:
		if n == 1000 {
			return "1 CPU"
		}
		return fmt.Sprintf("%v CPUs", float64(n)/1000)
	case 1:
		return task.Size(n).String() + " of memory"
	case 2:
		return task.Size(n).String() + " of disk"
	}
	return text.Count(int(n), "GPU")
}

// QuotaUsage returns how much of its role's quota one instance with this configuration uses.
func QuotaUsage(c *Config) Amount {
	if c == nil || c.Job.Tier != task.Preferred || c.Job.IsDedicated() {
		return Amount{}
	}
	r := c.Job.Task.Limits()
	r.Disk += c.TotalStorage()
	return Amount{MilliCPU(r.CPU), int64(r.RAM), int64(r.Disk), int64(r.GPU)}
}

// ChargedQuota returns how much of its role's quota a job is charged for its wanted instances, and
// for those in started, which a request is about to start.
//
//   - A cron job is charged for a full run even while it is idle.
//   - During an update, each instance is charged the larger of its old and new configuration.
//   - As many instances as may overlap (maxOverlap) are charged the smaller one too, so they count
//     with both.
//   - An instance that an earlier update has left in an overlap is charged for both of its tasks.
func (s *State) ChargedQuota(job *Job, started map[Slot]bool) (sum Amount) {
	if !job.usesQuota() {
		return Amount{}
	}
	usages := map[int]Amount{} // by revision; a job may have far more than its instances use
	usage := func(revision int) Amount {
		if _, known := usages[revision]; !known {
			usages[revision] = QuotaUsage(job.Configs[revision])
		}
		return usages[revision]
	}
	u := job.Update
	next := Amount{}
	size := 0
	if u != nil {
		next = usage(u.Revision)
		size = u.To
	} else if job.expectsRun() {
		next = usage(job.Revision)
		size = job.Configs[job.Revision].Job.Instances
	}
	changes := job.UpdateFilter()
	overlaps := job.maxOverlap()
	overlapUsage := Amount{}
	for i := range max(job.Size, size) {
		slot := Slot{job.Key, i}
		instanceUsage := Amount{}
		if u != nil {
			instanceUsage = usage(u.PreviousRevision(i))
		} else if inst := s.Instances[slot]; i < job.Size && (inst.Wanted == Runs || started[slot]) {
			instanceUsage = usage(job.RevisionOf(inst))
		}
		if i < size && changes(i) {
			if least := instanceUsage.min(next); overlaps > 0 && least != (Amount{}) && !s.restoresPredecessor(job, i) {
				overlapUsage = overlapUsage.Plus(least)
				overlaps = overlaps - 1
			}
			instanceUsage = instanceUsage.Max(next)
		}
		// PreviousRevision may be the revision of a leftover predecessor (rollbackRevision), so
		// also count the instance's own.
		if inst := s.Instances[slot]; s.Format >= PacedFormat && i < job.Size && inst != nil && inst.Wanted == Runs {
			own := usage(job.RevisionOf(inst))
			if old := s.leftoverRevision(job, slot); old > 0 && (u == nil || !changes(i)) {
				own = own.Plus(usage(old))
			}
			instanceUsage = instanceUsage.Max(own)
		}
		sum = sum.Plus(instanceUsage)
	}
	return sum.Plus(overlapUsage)
}

// restoresPredecessor reports whether the update in progress returns an instance to the tasks that it
// had before an overlap, so that it needs no room for a further version.
func (s *State) restoresPredecessor(job *Job, instance int) bool {
	previous := job.Configs[job.Update.PreviousRevision(instance)]
	return s.Format >= PacedFormat && previous != nil && SameTasks(previous, job.Configs[job.Update.Revision])
}

// usesQuota reports whether any revision of the job counts toward a quota.
func (j *Job) usesQuota() bool {
	for _, c := range j.Configs {
		if QuotaUsage(c) != (Amount{}) {
			return true
		}
	}
	return false
}

// UpdateFilter returns a function that reports whether an instance gets the configuration of the
// update in progress. If there is none, it always does.
func (j *Job) UpdateFilter() func(instance int) bool {
	if j.Update == nil {
		return func(int) bool { return true }
	}
	changed := map[int]bool{}
	for _, i := range j.Update.Order {
		changed[i] = true
	}
	return func(i int) bool { return changed[i] }
}

// maxOverlap returns how many instances may have two tasks at a time during the update in
// progress: those in flight, and those that have failed.
func (j *Job) maxOverlap() int {
	if j.Update == nil {
		return 0
	}
	c := j.UpdateConfig()
	if !c.Overlap {
		return 0
	}
	maxBatch := max(c.BatchSize, c.Canary)
	for _, size := range c.BatchSizes {
		maxBatch = max(maxBatch, size)
	}
	return maxBatch + c.MaxFailures
}

// ChargedQuotas returns the sum of ChargedQuota by role.
func (s *State) ChargedQuotas() map[string]Amount {
	byRole := map[string]Amount{}
	for key, job := range s.Jobs {
		if sum := s.ChargedQuota(job, nil); sum != (Amount{}) {
			role, _, _ := key.Parts()
			byRole[role] = byRole[role].Plus(sum)
		}
	}
	return byRole
}

// QuotaOf returns the quota of a role; nil if it has no limit.
func (s *State) QuotaOf(role string) *Quota {
	if q := s.Quotas[role]; q != nil {
		return q
	}
	return s.Quotas[EveryRole]
}

// CheckQuota rejects a change after which a job would exceed its role's remaining quota.
func (s *State) CheckQuota(key Key, need Amount) *RejectedError {
	role, _, _ := key.Parts()
	quota := s.QuotaOf(role)
	if quota == nil || need == (Amount{}) {
		return nil
	}
	var others Amount
	for other, job := range s.Jobs {
		if otherRole, _, _ := other.Parts(); otherRole == role && other != key {
			others = others.Plus(s.ChargedQuota(job, nil))
		}
	}
	for i, limit := range quota.Limits() {
		if need[i] > 0 && others[i]+need[i] > limit {
			return reject(Conflict, "quota exceeded: %s needs %s, but the other preferred jobs of role %s use %s and its quota is %s", key, FormatResource(i, need[i]), role, FormatResource(i, others[i]), FormatResource(i, limit))
		}
	}
	return nil
}

// CheckJob rejects a job that Apply would reject for its quota or the sizes of its storage, whether it
// is created or updated. An update may require more quota than this checks.
func (s *State) CheckJob(j *task.Job) *RejectedError {
	usage := QuotaUsage(&Config{Job: *j}).Times(j.Instances)
	return cmp.Or(volumeRules{&applier{State: s}}.checkSizes(j), s.CheckQuota(KeyOf(j), usage))
}

// setQuota sets the quota of a role. It rejects a quota that existing jobs exceed.
func (ap *applier) setQuota(q *QuotaSet) *RejectedError {
	if q.Role == "" {
		return reject(Invalid, "no role specified; use %s to set the default quota", EveryRole)
	}
	for i, limit := range q.Quota.Limits() {
		if limit < 0 {
			return reject(Invalid, "invalid quota for role %s: %s is negative", q.Role, FormatResource(i, limit))
		}
	}
	quotas := maps.Clone(ap.Quotas)
	makemap.IfNil(&quotas)
	quotas[q.Role] = &q.Quota
	if q.Quota == (Quota{}) {
		delete(quotas, q.Role)
	}
	after := &State{Quotas: quotas}
	reserved := ap.ChargedQuotas()
	for _, role := range slices.Sorted(maps.Keys(reserved)) {
		sum := reserved[role]
		quota := after.QuotaOf(role)
		if quota == nil || quota == ap.QuotaOf(role) {
			continue
		}
		for i, limit := range quota.Limits() {
			if sum[i] > limit {
				return reject(Conflict, "the preferred jobs of role %s use %s, more than the new quota of %s; kill or scale down some of them first", role, FormatResource(i, sum[i]), FormatResource(i, limit))
			}
		}
	}
	ap.Quotas = quotas
	return nil
}
