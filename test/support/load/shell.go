package load

// These scripts work in sh and bash. They can be put into single quotes in YAML.
const (
	// BusyLoop uses a CPU. The kernel kills it after two minutes of CPU time.
	BusyLoop = `ulimit -t 120; while :; do :; done`

	// MemoryHog fills 256 MB of memory, and then exits with status 0. It is a simple command,
	// which bash runs without a fork if the script has no other.
	MemoryHog = `dd if=/dev/zero of=/dev/null bs=256M count=1 iflag=fullblock`

	// ShellMemoryHog makes the shell itself allocate memory, until it has a string of 256 MB.
	ShellMemoryHog = `x=0123456789abcdef; n=0; while [ $n -lt 24 ]; do x=$x$x; n=$((n + 1)); done`
)
