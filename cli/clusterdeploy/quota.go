package clusterdeploy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// QuotaStep is a job that a command is about to deploy.
type QuotaStep struct {
	Diff      *v1.Diff
	Temporary bool // the job finishes before the next step
}

// quotaResources has the resources that a quota can limit. Amounts are integers, so that sums are exact.
var quotaResources = []struct {
	amount func(v1.Capacity) int64
	format func(int64) string
}{
	{func(c v1.Capacity) int64 { return int64(math.Round(c.CPU * 1000)) }, func(n int64) string { return fmt.Sprint(float64(n)/1000, " CPUs") }},
	{func(c v1.Capacity) int64 { return c.RAM }, func(n int64) string { return task.Size(n).String() + " of memory" }},
	{func(c v1.Capacity) int64 { return c.Disk }, func(n int64) string { return task.Size(n).String() + " of disk" }},
	{func(c v1.Capacity) int64 { return int64(c.GPU) }, func(n int64) string { return fmt.Sprint(n, " GPUs") }},
}

// CheckQuotaPlan returns a conflict if one of the steps would exceed a quota after those before it.
// The scheduler checks each job alone, so the command would otherwise stop halfway.
func CheckQuotaPlan(steps []QuotaStep) error {
	if err := checkJobLimit(steps); err != nil {
		return err
	}
	steps = slices.DeleteFunc(slices.Clone(steps), func(s QuotaStep) bool { return s.Diff.Quota == nil })
	for _, r := range quotaResources {
		used := map[string]int64{} // by role
		for _, s := range steps {
			// Another command may deploy the same jobs between two diffs. They must not count twice.
			q := s.Diff.Quota
			if least, known := used[q.Role]; !known || r.amount(q.Taken) < least {
				used[q.Role] = r.amount(q.Taken)
			}
		}
		for _, s := range steps {
			q := s.Diff.Quota
			growth := r.amount(q.After) - r.amount(q.Before)
			used[q.Role] += growth
			limit := r.amount(quotaLimits(q.Limits))
			exceedsLimit := limit >= 0 && used[q.Role] > limit
			if growth > 0 && exceedsLimit {
				return jobutil.ConflictErrorf("quota exceeded: with %s, role %s would use %s, but its quota is %s; no job was changed",
					s.Diff.Job, q.Role, r.format(used[q.Role]), r.format(limit))
			}
			if s.Temporary {
				used[q.Role] -= r.amount(q.After)
			}
		}
	}
	return nil
}

// checkJobLimit returns a conflict if the steps would create more jobs than a role may have.
func checkJobLimit(steps []QuotaStep) error {
	left := map[string]int{} // by role, starting from its first diff
	for _, s := range steps {
		if s.Diff.JobsLeft == nil {
			continue
		}
		role, _, _ := strings.Cut(s.Diff.Job, "/")
		if _, known := left[role]; !known {
			left[role] = *s.Diff.JobsLeft
		}
		if left[role] == 0 {
			return jobutil.ConflictErrorf("with %s, role %s would exceed the scheduler's max-role-jobs; no job was changed", s.Diff.Job, role)
		}
		left[role]--
	}
	return nil
}

// quotaLimits returns limits as a capacity in which unlimited resources are negative.
func quotaLimits(r v1.Resources) v1.Capacity {
	return v1.Capacity{
		CPU:  *cmp.Or(r.CPU, new(-1.0)),
		RAM:  *cmp.Or(r.RAM, new(int64(-1))),
		Disk: *cmp.Or(r.Disk, new(int64(-1))),
		GPU:  *cmp.Or(r.GPU, new(-1)),
	}
}
