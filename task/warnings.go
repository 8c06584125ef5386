package task

import (
	"path"
	"slices"
	"strings"
)

// Warnings returns the settings that are valid but probably a mistake.
func (t *Task) Warnings() Problems {
	var warnings Problems
	warn := func(path Path, sentence string) { warnings = append(warnings, Problem{path, sentence}) }
	ordinary, nonEphemeral := 0, 0
	for i := range t.Processes {
		p, at := &t.Processes[i], Path{"processes", i}
		if !p.Final {
			ordinary++
			if !p.Ephemeral {
				nonEphemeral++
			}
		}
		if program := p.setuidProgram(); program != "" && t.NoNewPrivs {
			warn(at, "process "+Quote(p.Name)+" uses "+program+", which cannot gain privileges: set no_new_privs: false on the task, or set user on the process")
		}
		if p.Final && p.Daemon {
			warn(at.With("daemon"), "final process "+Quote(p.Name)+" is a daemon, so it always runs until finalization_wait expires")
		}
		if p.Leave && t.Isolation.Enabled() {
			warn(at.With("leave"), "leave has no effect with isolation: all processes of an isolated run are killed when it exits")
		}
		if p.Logger.Mode != LogRotate && p.Logger.Rotate != DefaultLogger().Rotate {
			warn(at.With("logger", "rotate"), "rotate has no effect unless the logger's mode is rotate")
		}
		if p.Limits().Disk > 0 {
			warn(at.With("resources", "disk"), "disk has no effect on a process, because all processes share the sandbox: set it on the task")
		}
		if p.Limits().GPU > 0 {
			warn(at.With("resources", "gpu"), "gpu has no effect on a process: set it on the task")
		}
		warnIgnoredRlimits(warn, at.With("rlimits"), p.Rlimits)
	}
	warnIgnoredRlimits(warn, Path{"rlimits"}, t.Rlimits)
	t.checkWarnings(warn)
	links := t.links(t.indexes())
	if message := t.stopBudgetMessage(links); message != "" && t.stopBudgetError(links) == "" {
		warn(Path{"finalization_wait"}, message)
	}
	if i := t.Isolation; i.Enabled() && i.PID == Host && !t.PrivateUsers() && (i.RootFS != "" || len(i.Hidden) > 0) {
		warn(Path{"isolation"}, "with pid: host, a process can bypass rootfs and hidden through the /proc entries of its user's other processes: set pid: private")
	}
	if t.Limits().GPU > 0 && t.lacksGPUDevices() {
		warn(Path{"resources", "gpu"}, "gpu does not add devices to an image or rootfs: under isolation.volumes, mount the driver's libraries and each device, such as {source: /dev/nvidia0, target: /dev/nvidia0}, /dev/nvidiactl and /dev/nvidia-uvm, or /dev/dri and /dev/kfd")
	} else if t.Limits().GPU > 0 {
		warn(Path{"resources", "gpu"}, "gpu is used only for scheduling: GPU access is not restricted")
	}
	if ordinary > 0 && nonEphemeral == 0 {
		warn(Path{"processes"}, "all processes are ephemeral, so the task finishes immediately")
	}
	return warnings
}

// warnIgnoredRlimits warns about the limits that Linux accepts but does not enforce; see setrlimit(2).
func warnIgnoredRlimits(warn func(Path, string), at Path, limits map[string]Rlimit) {
	if r, ok := limits["rss"]; ok && r.Soft != Unlimited {
		warn(at.With("rss"), "the rlimit rss has no effect on Linux: set resources.ram")
	}
	if r, ok := limits["locks"]; ok && r.Soft != Unlimited {
		warn(at.With("locks"), "the rlimit locks has no effect on Linux")
	}
}

// lacksGPUDevices reports whether the task has its own /dev and mounts no GPU in it.
func (t *Task) lacksGPUDevices() bool {
	if t.Isolation == nil {
		return len(t.ImageNames()) > 0
	}
	isGPU := func(v Volume) bool {
		return v.Source == "/dev" || strings.HasPrefix(v.Source, "/dev/nvidia") || strings.HasPrefix(v.Source, "/dev/dri")
	}
	return (len(t.ImageNames()) > 0 || t.Isolation.RootFS != "") && !slices.ContainsFunc(t.Isolation.Volumes, isGPU)
}

// setuidProgram returns the program, such as sudo, with which the process tries to become
// another user, or "".
func (p *Process) setuidProgram() string {
	words := p.Argv
	if p.Cmdline != "" {
		words = strings.FieldsFunc(p.Cmdline, func(r rune) bool { return strings.ContainsRune(" \t\n;|&()`\"'", r) })
	} else if len(words) > 1 {
		words = words[:1]
	}
	for _, w := range words {
		if base := path.Base(w); base == "sudo" || base == "su" {
			return base
		}
	}
	return ""
}
