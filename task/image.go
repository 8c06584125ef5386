package task

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Image is the resolved configuration of an image that a launched task uses.
type Image struct {
	Path       string   `json:"path"` // of its descriptor file in the host's image store
	Command    []string `json:"command,omitempty"`
	Env        []string `json:"env,omitempty"` // NAME=value
	Cwd        string   `json:"cwd,omitempty"`
	User       string   `json:"user,omitempty"`   // "uid:gid"
	Groups     []int    `json:"groups,omitempty"` // the user's supplementary groups
	Home       string   `json:"home,omitempty"`   // the user's home directory; empty if there is none
	StopSignal Signal   `json:"stop_signal,omitempty"`
}

// ImageSignal, as the stop signal of a process, stands for the one that its image names.
const ImageSignal Signal = "image"

// ImageIsolation returns the default isolation of a task that has an image.
func ImageIsolation() Isolation {
	i := DefaultIsolation()
	i.PID = Private
	i.Shm = Private
	i.IPC = Private
	i.UTS = Private
	return i
}

// RunsImageDirectly reports whether a process has an image and no cmdline. Its command is then written
// for a container runtime, which sends the stop signal to that command alone.
func (t *Task) RunsImageDirectly(p Process) bool { return t.ImageOf(p) != "" && p.Cmdline == "" }

// UnboundImages returns the ImageNames that are registry references without a digest. Such a
// reference may resolve to a different image at any time.
func (t *Task) UnboundImages() []string {
	return slices.DeleteFunc(t.ImageNames(), func(name string) bool {
		return strings.HasPrefix(name, "/") || strings.Contains(name, "@sha256:")
	})
}

// BindImage appends a digest, "sha256:…", to every reference to the named image.
func (t *Task) BindImage(name, digest string) {
	if t.Image == name {
		t.Image += "@" + digest
	}
	t.Processes = slices.Clone(t.Processes)
	for n := range t.Processes {
		if p := &t.Processes[n]; p.Image == name {
			p.Image += "@" + digest
		}
	}
}

// CheckCommands returns an error if UseImages has left a process without a command.
func (t *Task) CheckCommands() error {
	for _, p := range t.Processes {
		if p.Cmdline == "" && len(p.Argv) == 0 {
			return fmt.Errorf("process %s has no command, and its image %s does not define one: set cmdline or argv", Quote(p.Name), t.ImageOf(p))
		}
	}
	return nil
}

// ImageNames returns the sorted names of the images that the task's processes use.
func (t *Task) ImageNames() []string {
	names := map[string]bool{}
	for _, p := range t.Processes {
		if name := t.ImageOf(p); name != "" {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// UseImages fills in the settings that the task inherits from its images: commands,
// environment, working directories, users and stop signals. A task with an image is isolated,
// by default from the host's processes, shared memory and hostname. UseImages is idempotent.
func (t *Task) UseImages(images map[string]Image) {
	if len(images) == 0 {
		return
	}
	if t.Isolation == nil {
		t.Isolation = new(ImageIsolation())
	}
	t.Processes = slices.Clone(t.Processes)
	for n := range t.Processes {
		p := &t.Processes[n]
		if i, ok := images[t.ImageOf(*p)]; ok {
			p.applyImage(i, t)
		}
	}
}

func (p *Process) applyImage(i Image, t *Task) {
	if p.Cmdline == "" && len(p.Argv) == 0 {
		p.Argv = i.Command
	}
	if p.Cwd == "" && t.Cwd == "" {
		p.Cwd = i.Cwd
		if p.Cwd == "" {
			p.Cwd = "/"
		}
	}
	if p.User == "" && t.User == "" && !t.PrivateUsers() { // otherwise the image's user is not a host user
		p.User = i.User
	}
	if p.StopSignal == ImageSignal {
		p.StopSignal = cmp.Or(i.StopSignal, DefaultProcess().StopSignal)
	}
	env := map[string]string{}
	for _, e := range i.Env {
		name, value, _ := strings.Cut(e, "=")
		if CheckEnvName(name) == nil && p.Secrets[name] == "" && p.SecretFiles[name] == "" {
			env[name] = value
		}
	}
	maps.Copy(env, p.Env)
	if len(env) > 0 {
		p.Env = env
	}
}
