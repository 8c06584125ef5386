package container

// RunFiles is a tmpfs in an image that belongs to one run, and vanishes with it. It is at
// the top of the tree, where no volume can cover it or make it read-only.
const RunFiles = "/.dewar"

// NotifySocket is the NOTIFY_SOCKET of a process in an image.
const NotifySocket = RunFiles + "/notify"
