package file

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

var resources = structure[task.Resources]{
	name:     "resources",
	doc:      "Resource limits. A limit that the kernel rejects fails the task; one that it ignores gets a warning. All except disk and gpu require cgroups.",
	defaults: zero[task.Resources],
	rows: []row[task.Resources]{
		field("cpu", positive(number), func(r *task.Resources) *float64 { return &r.CPU }, "Number of CPUs, as a weight: it sets the share of CPU time under contention."),
		field("cpu_hard", hardCPUs, func(r *task.Resources) *float64 { return &r.CPUHard }, "CPU quota, at least 0.01, which applies even if the host is idle. true: the same as cpu."),
		field("ram", positive(size), func(r *task.Resources) *task.Size { return &r.RAM }, "Memory limit; see the task's oom."),
		field("ram_soft", positive(size), func(r *task.Resources) *task.Size { return &r.RAMSoft }, "Memory above which the kernel throttles the processes and reclaims memory. Must be less than ram."),
		field("swap", atLeastZero(size), func(r *task.Resources) *task.Size { return &r.Swap }, "Swap in addition to ram; requires ram. Default: none."),
		field("pids", positive(integer(1)), func(r *task.Resources) *int { return &r.Pids }, "Maximum number of processes and threads. Default: 4096 for a task; none for a process."),
		field("io", optional(ios.kind()), func(r *task.Resources) **task.IO { return &r.IO }, "Block I/O limits."),
		field("cpuset", text, func(r *task.Resources) *string { return &r.CPUSet }, "CPUs to run on. Default: all."),
		field("disk", positive(size), func(r *task.Resources) *task.Size { return &r.Disk }, "Disk limit for the sandbox, including logs; see disk_action. No effect on a process."),
		field("gpu", integer(0), func(r *task.Resources) *int { return &r.GPU }, "Number of GPUs. Used only for scheduling; GPU access is not restricted. Default: 0."),
	},
}

var ios = structure[task.IO]{
	name:     "io",
	doc:      "Block I/O limits.",
	defaults: zero[task.IO],
	rows: []row[task.IO]{
		field("weight", positive(integer(1)), func(io *task.IO) *int { return &io.Weight }, "Relative share of a busy device, from 1 to 10000. Default: 100."),
		field("read", positive(size), func(io *task.IO) *task.Size { return &io.Read }, "Maximum bytes per second to read from the sandbox's device."),
		field("write", positive(size), func(io *task.IO) *task.Size { return &io.Write }, "Maximum bytes per second to write to the sandbox's device."),
	},
}

// withAttributes adds the fields that a task and a process share.
func withAttributes[S any](attrs func(*S) *task.Attributes, rows ...row[S]) []row[S] {
	return slices.Concat(rows, []row[S]{
		field("cwd", text, func(s *S) *string { return &attrs(s).Cwd }, "Working directory, relative to this file; absolute in a job, or with artifacts. For a directory in the sandbox, start with {{task.sandbox}}. Default: the sandbox, or the image's directory."),
		field("image", text, func(s *S) *string { return &attrs(s).Image }, "Registry reference, or the absolute path of an archive or an OCI layout. The image supplies defaults for the command, environment, working directory, user and stop signal."),
		field("rlimits", rlimits, func(s *S) *map[string]task.Rlimit { return &attrs(s).Rlimits }, "setrlimit(2) limits by name. Default: mostly as for a systemd service."),
		field("nice", optional(signed(-20, 19)), func(s *S) **int { return &attrs(s).Nice }, "Nice value, from -20 to 19 (the lowest priority). Negative values require root. Default: 0."),
		field("oom_score_adj", optional(signed(-1000, 1000)), func(s *S) **int { return &attrs(s).OOMScoreAdj }, "From -1000 to 1000 (killed first when the host is out of memory). A value below the caller's requires root. Default: 100."),
		field("umask", optional(umask), func(s *S) **task.Umask { return &attrs(s).Umask }, "File mode creation mask. Default: 022."),
	})
}
