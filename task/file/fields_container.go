package file

import (
	"strings"

	"github.com/dewarhq/dewar/task"
)

// container is a job's container in Aurora's words. It becomes the image and the volumes of
// the job's task.
type container struct {
	image   string
	volumes []task.Volume
}

func itself(c *container) *container { return c }

var containers = structure[container]{
	name:  "a container",
	doc:   "The image and the volumes of a job's task, in Aurora's words. One of docker and mesos.",
	empty: zero[container],
	rows: []row[container]{
		field("docker", dockerContainers.kind(), itself, "An image. Docker itself is not needed."),
		another("docker", field("mesos", mesosContainers.kind(), itself, "An image, volumes, or both.")),
	},
}

var dockerContainers = structure[container]{
	name:  "a docker container",
	doc:   "An image, by its whole name.",
	empty: zero[container],
	rows: []row[container]{
		field("image", text, func(c *container) *string { return &c.image }, "The same as image of the task.").must(),
	},
}

var mesosContainers = structure[container]{
	name:  "a mesos container",
	doc:   "An image, volumes, or both.",
	empty: zero[container],
	rows: []row[container]{
		field("image", mesosImage, func(c *container) *string { return &c.image }, "The same as image of the task: its whole name, or name and tag."),
		field("volumes", listOf(mesosVolumes.kind()), func(c *container) *[]task.Volume { return &c.volumes }, "They are added to the volumes of the task's isolation."),
	},
}

// dockerImage is Aurora's DockerImage.
type dockerImage struct{ name, tag string }

func (i dockerImage) String() string {
	if strings.HasPrefix(i.tag, "sha256:") {
		return i.name + "@" + i.tag
	}
	return i.name + ":" + i.tag
}

var dockerImages = structure[dockerImage]{
	name:  "a docker image",
	doc:   "An image in a registry.",
	empty: zero[dockerImage],
	rows: []row[dockerImage]{
		field("name", text, func(i *dockerImage) *string { return &i.name }, "Its name, without a tag.").must(),
		field("tag", text, func(i *dockerImage) *string { return &i.tag }, "Its tag, or its digest.").must(),
	},
}

var mesosImage = kind[string]{
	decode: func(d *decoder, n *node, to *string) {
		if n.kind == object {
			turned(dockerImages.kind(), dockerImage.String).decode(d, n, to)
			return
		}
		text.decode(d, n, to)
	},
	schema: func(defs schema) schema { return schema{"anyOf": []any{dockerImages.schema(defs), text.schema(defs)}} },
}

var mesosVolumes = structure[task.Volume]{
	name:  "a mesos volume",
	doc:   "A volume in Aurora's words.",
	empty: zero[task.Volume],
	rows: []row[task.Volume]{
		field("host_path", text, func(v *task.Volume) *string { return &v.Source }, "Absolute path on the machine.").must(),
		field("container_path", text, func(v *task.Volume) *string { return &v.Target }, "Absolute path in the task.").must(),
		field("mode", volumeMode, func(v *task.Volume) *bool { return &v.ReadOnly }, "RO: it cannot be written to. RW: it can.").must(),
	},
}

var volumeMode = turned(checkedChoice("RO", "RW"), func(mode string) bool { return mode == "RO" })

// settleContainer moves a job's container into its task.
func (j *job) settleContainer(d *decoder, n *node) {
	c, t := j.container, &j.Task
	if c.image != "" && t.Image != "" {
		d.within("container", func() { d.fail(n.find(d.path[2:]), "the task of this job has an image, too: keep one of them") })
	} else if c.image != "" {
		t.Image = c.image
	}
	if len(c.volumes) == 0 {
		return
	}
	if t.Isolation == nil {
		t.Isolation = new(task.DefaultIsolation())
	}
	t.Isolation.Volumes = append(t.Isolation.Volumes, c.volumes...)
}

var stopSignal = kind[task.Signal]{
	decode: func(d *decoder, n *node, to *task.Signal) {
		if *to = task.Signal(n.text); *to != task.ImageSignal {
			signal.decode(d, n, to)
		}
	},
	schema: signal.schema,
}

// imageDefaults sets the fields that the file does not have, and that have other defaults with an image.
func (e *placed) imageDefaults(top *node) {
	path := e.path
	if e.Job != nil {
		path = path.With("task")
	}
	if i := e.Task.Isolation; i != nil && len(e.Task.ImageNames()) > 0 {
		for name, scope := range map[string]*task.Scope{"pid": &i.PID, "shm": &i.Shm, "ipc": &i.IPC, "uts": &i.UTS} {
			if top.follow(path).under("isolation", name) == nil {
				*scope = task.Private
			}
		}
	}
	for i, p := range e.Task.Processes { // the job's task has the same slice
		if e.Task.ImageOf(p) != "" && top.follow(path.With("processes", i)).field("stop_signal") == nil {
			e.Task.Processes[i].StopSignal = task.ImageSignal
		}
	}
}
