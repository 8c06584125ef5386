package file

import "github.com/dewarhq/dewar/task"

var announcements = structure[task.Announce]{
	name:     "an announcement",
	label:    "announce",
	doc:      "Registers the task in a ZooKeeper ServerSet while it is listed for service discovery. {} selects the defaults.",
	defaults: task.DefaultAnnounce,
	rows: []row[task.Announce]{
		field("primary_port", port, func(a *task.Announce) *task.Port { return &a.PrimaryPort }, "The service's port, as a number or a name."),
		field("portmap", boundedMap(port, maxPortMapSize), func(a *task.Announce) *map[string]task.Port { return &a.PortMap },
			"Port aliases, each mapped to a number or another name. Templates and checks can use them too. Default: aurora, mapped to primary_port."),
		field("zk_path", text, func(a *task.Announce) *string { return &a.ZKPath }, "Path of the ServerSet, if the executor allows custom paths. Default: /aurora/ROLE/ENVIRONMENT/NAME."),
	},
}
