package container

// RunFiles is a tmpfs in an image or rootfs that belongs to one run, and vanishes with it. It is at
// the top of the tree, where no volume can cover it or make it read-only.
const RunFiles = "/.dewar"

// Paths in RunFiles. dewar-container provides LinkedTmpDir if that is the TMPDIR in Setup.Env.
const (
	LinkedTmpDir = RunFiles + "/sandbox/.tmp" // through a symlink to the sandbox
	NotifySocket = RunFiles + "/notify"       // only in an image
)
