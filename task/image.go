package task

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Image is what a launch knows of an image that its task names.
type Image struct {
	Path       string   `json:"path"` // of the file that describes it in this machine's store
	Command    []string `json:"command,omitempty"`
	Env        []string `json:"env,omitempty"` // NAME=value
	Cwd        string   `json:"cwd,omitempty"`
	User       string   `json:"user,omitempty"`   // "uid:gid"
	Groups     []int    `json:"groups,omitempty"` // its user's supplementary groups
	Home       string   `json:"home,omitempty"`   // its user's; empty: it has none
	StopSignal Signal   `json:"stop_signal,omitempty"`
}

// ImageSignal, as the stop signal of a process, stands for the one that its image names.
const ImageSignal Signal = "image"

// ImageIsolation returns the isolation of a task that has an image, and names none.
func ImageIsolation() Isolation {
	i := DefaultIsolation()
	i.PID, i.Shm, i.IPC, i.UTS = Private, Private, Private, Private
	return i
}

// UnboundImages returns those of ImageNames that are in a registry and have no digest. Such a
// name may mean another image at any time.
func (t *Task) UnboundImages() []string {
	return slices.DeleteFunc(t.ImageNames(), func(name string) bool {
		return strings.HasPrefix(name, "/") || strings.Contains(name, "@sha256:")
	})
}

// BindImage adds a digest, "sha256:…", wherever the task has this name of an image.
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
			return fmt.Errorf("process %s has no command, and neither has its image %s: give it cmdline or argv", Quote(p.Name), t.ImageOf(p))
		}
	}
	return nil
}

// ImageNames returns the images that the task's processes have, sorted.
func (t *Task) ImageNames() []string {
	names := map[string]bool{}
	for _, p := range t.Processes {
		if name := t.ImageOf(p); name != "" {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// UseImages sets what the task leaves to its images: commands, environment, working
// directories, users and stop signals. A task with an image is isolated, by default from
// the machine's processes, shared memory and name. It changes nothing the second time.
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
			p.use(i, t)
		}
	}
}

func (p *Process) use(i Image, t *Task) {
	if p.Cmdline == "" && len(p.Argv) == 0 {
		p.Argv = i.Command
	}
	if p.Cwd == "" && t.Cwd == "" {
		p.Cwd = i.Cwd
		if p.Cwd == "" {
			p.Cwd = "/"
		}
	}
	if p.User == "" && t.User == "" && !t.PrivateUsers() { // otherwise it is no user of the machine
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
