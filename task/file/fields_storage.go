package file

import "github.com/dewarhq/dewar/task"

var storageEntries = structure[task.Storage]{
	name:     "storage",
	doc:      "A directory that outlives the task. Only dewar volume rm deletes it.",
	defaults: zero[task.Storage],
	rows: []row[task.Storage]{
		field("name", text, func(s *task.Storage) *string { return &s.Name }, "Name of the directory in the sandbox: lowercase letters, digits, dash and underscore.").require(),
		field("size", size, func(s *task.Storage) *task.Size { return &s.Size }, "Disk space to reserve in a cluster, in addition to resources.disk. Dewar does not enforce it.").require(),
		field("path", text, func(s *task.Storage) *string { return &s.Path }, "Absolute path at which the directory is also mounted. Requires an image or a rootfs."),
		field("user", text, func(s *task.Storage) *string { return &s.User }, "USER or USER:GROUP that owns the directory. Default: the task's user."),
	},
}
