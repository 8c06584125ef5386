package why

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
)

// Shares of a limit, in percent.
const (
	throttledPercent = 10 // of quota periods, from which throttling is shown
	notablePercent   = 50 // from which usage is shown
	lowMemoryPercent = 90 // from which memory without cache counts as exhausted
)

// minQuotaPeriods keeps a program's start from counting as throttling. A period is 100 ms.
const minQuotaPeriods = 50

// Labels of resources.
const (
	labelCPU    = "cpu"
	labelFiles  = "files"
	labelMemory = "memory"
	labelPids   = "pids"
)

// resource describes a notable use of a limited resource.
type resource struct {
	Detail
	exhausted bool
	minor     bool   // shown only for a ready task without the output of a failure
	slowCause string // explains a slow probe; "" if the resource does not
}

// ExhaustsResource reports whether a task or one of its processes is at its limit of open files,
// processes or memory, or is too starved to be probed, even if nothing has failed yet.
func ExhaustsResource(v *taskdir.View, reader usage.Reader) bool {
	checks := liveChecks(&v.State)
	for i := range checks {
		if isStarved(&checks[i]) {
			return true
		}
	}
	return slices.ContainsFunc(readResources(v, "", reader), func(r resource) bool { return r.exhausted })
}

// readResources returns the notable resources of a task and of a process, or of all its processes
// if process is "". Usage that cannot be read is omitted; dewar top reports the error.
func readResources(v *taskdir.View, process string, reader usage.Reader) []resource {
	if v.Finished() || v.Rebooted {
		return nil
	}
	sample, err := reader.Read(v)
	if err != nil {
		return nil
	}
	return describeResources(sample, process)
}

func describeResources(s usage.Sample, process string) (all []resource) {
	for _, p := range s.Processes {
		if process != "" && p.Name != process {
			continue
		}
		switch f := p.Files; {
		case f.Exhausted():
			text := fmt.Sprintf("%s has run out of file descriptors: process %d has %d of %d open files (rlimits: nofile)", p.Name, f.Pid, f.Open, f.Limit)
			all = append(all, resource{Detail: Detail{Label: labelFiles, Text: text}, exhausted: true})
		case reaches(f.Open, f.Limit, notablePercent):
			all = append(all, resource{Detail: Detail{Label: labelFiles, Text: fmt.Sprintf("%s has %d of %d open files (process %d)", p.Name, f.Open, f.Limit, f.Pid)}})
		}
		all = append(all, describeCgroup(p.Name, p.Reading, nil)...)
	}
	return append(all, describeCgroup("the task", s.Task, s.Processes)...)
}

// describeCgroup describes the notable resources of a cgroup, and which of its members uses the most.
func describeCgroup(name string, r usage.Reading, members []usage.Process) (all []resource) {
	if reaches(r.Pids, r.PidsLimit, 100) {
		text := fmt.Sprintf("%s cannot fork: it has %d of %d processes and threads (resources: pids)", name, r.Pids, r.PidsLimit)
		if len(members) > 1 {
			p := slices.MaxFunc(members, func(a, b usage.Process) int { return cmp.Compare(a.Pids, b.Pids) })
			text += fmt.Sprintf("; %s has the most (%d)", p.Name, p.Pids)
		}
		all = append(all, resource{Detail: Detail{Label: labelPids, Text: text}, exhausted: true})
	}
	if r.Periods >= minQuotaPeriods && reaches(r.ThrottledPeriods, r.Periods, throttledPercent) {
		all = append(all, describeThrottling(name, 100*r.ThrottledPeriods/r.Periods))
	}
	if r.Unreclaimable < 0 || !reaches(r.Memory, r.MemoryLimit, notablePercent) {
		return all
	}
	low := reaches(r.Unreclaimable, r.MemoryLimit, lowMemoryPercent)
	if low {
		name += " is almost out of memory: it"
	}
	text := fmt.Sprintf("%s uses %s of %s (%d%%)", name, format.Size(r.Unreclaimable), format.Size(r.MemoryLimit), 100*r.Unreclaimable/r.MemoryLimit)
	text += ", plus " + format.Size(r.Memory-r.Unreclaimable) + " of reclaimable cache"
	if len(members) > 1 {
		p := slices.MaxFunc(members, func(a, b usage.Process) int { return cmp.Compare(a.Unreclaimable, b.Unreclaimable) })
		text += fmt.Sprintf("; %s uses the most (%s)", p.Name, format.Size(p.Unreclaimable))
	}
	return append(all, resource{Detail: Detail{Label: labelMemory, Text: text}, exhausted: low})
}

// describeThrottling describes a cgroup that has exhausted its CPU quota in a percentage of its periods.
func describeThrottling(name string, percent int64) resource {
	text := fmt.Sprintf("%s has been throttled in %d%% of its busy time since it started (resources: cpu_hard)", name, percent)
	r := resource{Detail: Detail{Label: labelCPU, Text: text}, minor: true}
	if percent >= notablePercent {
		r.slowCause = fmt.Sprintf("%s is throttled at its limit for %d%% of its busy time (resources: cpu_hard)", name, percent)
	}
	return r
}

// diagnoseFailedFork names the pids limits of a process if the kernel has enforced one. Current usage
// does not show this, because a program often stops its other threads after the error.
func diagnoseFailedFork(v *taskdir.View, process string) string {
	if v.Cgroups == nil || !v.Cgroups.Used() || v.Rebooted {
		return ""
	}
	tree := cgroup.Open(v.Cgroups.Location)
	if !tree.Task().RejectedFork() {
		return ""
	}
	var limits []string
	addLimit := func(name string, g cgroup.Group) {
		if u, err := g.UsageAndLimits(); err == nil && u.PidsLimit > 0 {
			limits = append(limits, fmt.Sprintf("resources.pids is %d for %s", u.PidsLimit, name))
		}
	}
	addLimit(process, tree.Process(process))
	addLimit("the task", tree.Task())
	return fmt.Sprintf("%s reached a limit on processes and threads (%s)", process, cmp.Or(strings.Join(limits, "; "), "pids.max of a cgroup"))
}

func reaches(used, limit, percent int64) bool {
	return limit > 0 && 100*float64(used) >= float64(percent)*float64(limit)
}

// explainExhausted adds the exhausted resources with one of the labels as causes.
func (x *explainer) explainExhausted(labels ...string) {
	for _, r := range x.resources {
		if r.exhausted && slices.Contains(labels, r.Label) {
			x.addCause(r.Text)
		}
	}
}

// explainThrottling adds the CPU quotas that explain a slow probe as causes.
func (x *explainer) explainThrottling() {
	for _, r := range x.resources {
		if r.slowCause != "" {
			x.add(r.Label, r.slowCause)
		}
	}
}

// explainUsage adds the notable resources that are not exhausted.
func (x *explainer) explainUsage() {
	showsMinor := len(x.Excerpts) == 0 && x.view.Summary().Ready
	for _, r := range x.resources {
		if !r.exhausted && (showsMinor || !r.minor) {
			x.addDetail(r.Label, r.Text)
		}
	}
}
