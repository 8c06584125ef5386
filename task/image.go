package task

import (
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
	User       string   `json:"user,omitempty"` // "uid:gid"
	StopSignal Signal   `json:"stop_signal,omitempty"`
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
		i := DefaultIsolation()
		i.PID, i.Shm, i.IPC, i.UTS = Private, Private, Private, Private
		t.Isolation = &i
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
	if p.StopSignal == DefaultProcess().StopSignal && i.StopSignal != "" {
		p.StopSignal = i.StopSignal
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
