package file

import "github.com/dewarhq/dewar/task"

var isolations = structure[task.Isolation]{
	name:     "an isolation",
	label:    "isolation",
	doc:      "Isolation of a task in addition to its cgroup. Requires dewar-container, and root or private users.",
	defaults: task.DefaultIsolation,
	rows: []row[task.Isolation]{
		field("pid", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.PID }, "private: a run sees only itself and its descendants, which are killed when it exits. Default: host; private with an image."),
		field("tmp", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.Tmp }, "private: a separate /tmp, which is removed with the task."),
		field("shm", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.Shm }, "private: a separate /dev/shm, which is removed with the task. Default: host; private with an image."),
		field("ipc", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.IPC }, "private: separate System V IPC and message queues. Default: host; private with an image."),
		field("uts", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.UTS }, "private: a separate host name. Default: host; private with an image."),
		field("users", choice(task.Scopes), func(i *task.Isolation) *task.Scope { return &i.Users }, "private: a separate user namespace, so that root in the task is not root on the host. Required for isolation without root. Default: host; private with an image."),
		field("hostname", text, func(i *task.Isolation) *string { return &i.Hostname }, "Host name inside the task; requires uts: private. Default: the host's."),
		field("network", choice(task.Networks), func(i *task.Isolation) *task.Network { return &i.Network }, "none: only a loopback device. private: a separate port space (see publish) with outbound access; requires pasta."),
		field("read_only", listOf(text), func(i *task.Isolation) *[]string { return &i.ReadOnly }, "Absolute paths to make read-only."),
		field("hidden", listOf(text), func(i *task.Isolation) *[]string { return &i.Hidden }, "Absolute paths whose contents are hidden."),
		field("rootfs", text, func(i *task.Isolation) *string { return &i.RootFS }, "Absolute path of a directory or a .tar to use as the root file system. Default: the host's."),
		field("volumes", listOf(volumes.kind()), func(i *task.Isolation) *[]task.Volume { return &i.Volumes }, "Host files and directories to mount in the task."),
		field("capabilities", listOf(choice(task.Capabilities)), func(i *task.Isolation) *[]string { return &i.Capabilities }, "Capabilities of the processes. Default: for root, Docker's except CAP_MKNOD; otherwise none."),
		field("seccomp", choice(task.Seccomps), func(i *task.Isolation) *task.Seccomp { return &i.Seccomp }, "default: allow the system calls of Moby's default profile. none: allow all."),
	},
}

var volumes = structure[task.Volume]{
	name:     "a volume",
	doc:      "A host file or directory that is mounted in the task.",
	defaults: zero[task.Volume],
	rows: []row[task.Volume]{
		field("source", text, func(v *task.Volume) *string { return &v.Source }, "Absolute path on the host.").require(),
		field("target", text, func(v *task.Volume) *string { return &v.Target }, "Absolute path in the task.").require(),
		field("read_only", boolean, func(v *task.Volume) *bool { return &v.ReadOnly }, "Mount it read-only."),
	},
}
