package file

import (
	"strings"

	"github.com/dewarhq/dewar/task"
)

// container is a job's container in Aurora's syntax. It becomes the image and the volumes of
// the job's task.
type container struct {
	image   string
	volumes []task.Volume
}

func identity(c *container) *container { return c }

var containers = structure[container]{
	name:     "a container",
	doc:      "The image and volumes of a job's task, in Aurora's syntax. Set docker or mesos.",
	defaults: zero[container],
	rows: []row[container]{
		field("docker", dockerContainers.kind(), identity, "An image. Docker is not required."),
		alternativeTo("docker", field("mesos", mesosContainers.kind(), identity, "An image, volumes, or both.")),
	},
}

var dockerContainers = structure[container]{
	name:     "a docker container",
	doc:      "An image, by its full reference.",
	defaults: zero[container],
	rows: []row[container]{
		field("image", text, func(c *container) *string { return &c.image }, "Equivalent to the task's image.").require(),
	},
}

var mesosContainers = structure[container]{
	name:     "a mesos container",
	doc:      "An image, volumes, or both.",
	defaults: zero[container],
	rows: []row[container]{
		field("image", mesosImage, func(c *container) *string { return &c.image }, "Equivalent to the task's image: a full reference, or a name and a tag."),
		field("volumes", listOf(mesosVolumes.kind()), func(c *container) *[]task.Volume { return &c.volumes }, "Volumes to add to the task's isolation."),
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
	name:     "a docker image",
	doc:      "An image in a registry.",
	defaults: zero[dockerImage],
	rows: []row[dockerImage]{
		field("name", text, func(i *dockerImage) *string { return &i.name }, "Image name, without a tag.").require(),
		field("tag", text, func(i *dockerImage) *string { return &i.tag }, "Image tag or digest.").require(),
	},
}

var mesosImage = kind[string]{
	decode: func(d *decoder, n *node, to *string) {
		if n.kind == object {
			converted(dockerImages.kind(), dockerImage.String).decode(d, n, to)
			return
		}
		text.decode(d, n, to)
	},
	schema: func(defs schema) schema { return schema{"anyOf": []any{dockerImages.schema(defs), text.schema(defs)}} },
}

var mesosVolumes = structure[task.Volume]{
	name:     "a mesos volume",
	doc:      "A volume in Aurora's syntax.",
	defaults: zero[task.Volume],
	rows: []row[task.Volume]{
		field("host_path", text, func(v *task.Volume) *string { return &v.Source }, "Absolute path on the host.").require(),
		field("container_path", text, func(v *task.Volume) *string { return &v.Target }, "Absolute path in the task.").require(),
		field("mode", volumeMode, func(v *task.Volume) *bool { return &v.ReadOnly }, "RO: read-only. RW: read-write.").require(),
	},
}

var volumeMode = converted(checkedChoice("RO", "RW"), func(mode string) bool { return mode == "RO" })

// applyContainer moves a job's container into its task.
func (j *job) applyContainer(d *decoder, n *node) {
	c, t := j.container, &j.Task
	if c.image != "" && t.Image != "" {
		d.failField(n, "container", "an image is set on both the job's container and its task: remove one")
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

// applyImageDefaults sets the absent fields whose defaults differ when the task has an image.
func (e *locatedEntry) applyImageDefaults(top *node) {
	path := e.path
	if e.Job != nil {
		path = path.With("task")
	}
	if i := e.Task.Isolation; i != nil && len(e.Task.ImageNames()) > 0 {
		for name, scope := range map[string]*task.Scope{"pid": &i.PID, "shm": &i.Shm, "ipc": &i.IPC, "uts": &i.UTS} {
			if top.follow(path).lookup("isolation", name) == nil {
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
