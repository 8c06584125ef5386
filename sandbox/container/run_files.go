package container

// RunFiles is a tmpfs in an image or rootfs that belongs to one run, and vanishes with it. It is at
// the top of the tree, where no volume can cover it or make it read-only.
const RunFiles = "/.dewar"

// Paths in RunFiles. dewar-container provides a temporary directory if TMPDIR in Setup.Env names it.
const (
	LinkedTmpDir  = RunFiles + "/sandbox/.tmp" // through a symlink to the sandbox
	MountedTmpDir = RunFiles + "/tmp"          // a mount of the sandbox's .tmp; only in an image
	NotifySocket  = RunFiles + "/notify"       // only in an image
)
