package supervisor

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// holdImages locks the task's images, as sandbox/image describes, so that they are not removed
// between two runs. dewar gc cannot know all tasks: some are below other roots, or an agent's.
func (s *supervisor) holdImages() (release func()) {
	var held []*os.File
	for name, i := range s.launch.Images {
		f, err := os.Open(i.Path)
		if err == nil {
			held = append(held, f)
			err = unix.Flock(int(f.Fd()), unix.LOCK_SH)
		}
		if err != nil { // a run that needs it will fail, and say so
			s.log("keep the image %s: %v", name, err)
		}
	}
	return func() {
		for _, f := range held {
			f.Close()
		}
	}
}

// imageWrites returns the directories in which overlayfs keeps what processes write into their
// images: see Join in sandbox/image.
func (l *launched) imageWrites() (dirs []string) {
	for _, p := range l.Task.Processes {
		if l.Task.ImageOf(p) != "" {
			dirs = append(dirs, filepath.Join(string(l.dir), "rootfs", p.Name, "files"))
		}
	}
	return dirs
}
