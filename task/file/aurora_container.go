package file

// container translates Aurora's three forms: Container(docker=Docker(…)), Docker(…) and Mesos(…).
func (t *translation) container(j, body *node) {
	m := j.take("container")
	if m == nil {
		return
	}
	c := m.value
	for _, holder := range []string{"docker", "mesos"} {
		if inner := c.under(holder); inner != nil {
			c = inner
		}
	}
	if p := c.take("parameters"); p != nil && !p.value.isNothing() {
		t.refuse(p.at, "parameters are options of Docker, which is not used here: remove them; volumes can be written as in Mesos(image=DockerImage(…), volumes=[…])")
		c.fields = append(c.fields, *p)
		j.add("container", single(m.at, "docker", c))
		return
	}
	switch image := c.under("image"); {
	case image == nil:
		moveVolumes(c, body)
	case image.field("image_id") != nil:
		t.refuse(image.at, "an AppcImage cannot be run: use a DockerImage, which may also be an OCI image")
		j.add("container", single(m.at, "mesos", c))
	case len(c.each("volumes")) == 0 && image.kind == scalar:
		body.add("image", image)
	default:
		j.add("container", single(m.at, "mesos", c))
	}
}

// moveVolumes makes the volumes of a container those of a task's isolation.
func moveVolumes(c, body *node) {
	volumes := &node{kind: list, at: c.at}
	for _, v := range c.each("volumes") {
		volume := &node{kind: object, at: v.at}
		for _, f := range v.fields {
			switch {
			case f.key == "host_path":
				f.key = "source"
			case f.key == "container_path":
				f.key = "target"
			case f.key == "mode" && f.value.text == "RO":
				f.key, f.value = "read_only", &node{kind: scalar, at: f.at, text: "true"}
			default:
				continue
			}
			volume.fields = append(volume.fields, f)
		}
		volumes.items = append(volumes.items, volume)
	}
	if len(volumes.items) > 0 {
		body.add("isolation", single(c.at, "volumes", volumes))
	}
}
