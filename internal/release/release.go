package release

import (
	"runtime/debug"
	"strings"
)

// Number is the version that this tree is, or will be released as. The Makefile and
// packaging/release.sh read it from this line.
const Number = "0.17.0"

// Version returns the version of the running program. linked is what the linker has set, which is
// empty after "go build" or "go install".
func Version(linked string) string {
	if linked != "" {
		return linked
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		return OfModule(info.Main.Version)
	}
	return Number
}

// OfModule converts the module version that the go command records in a program to the form of the
// Makefile: a tag, or else Number and the commit, followed by "-dirty" for a modified tree.
func OfModule(module string) string {
	const timeLength, hashLength = 14, 12 // of a pseudo-version, such as v0.0.0-20260131101825-0123456789ab
	if !strings.HasPrefix(module, "v") {
		return Number
	}
	version, dirty := strings.CutSuffix(module, "+dirty")
	parts := strings.Split(version, "-")
	if n := len(parts); n >= 3 && len(parts[n-2]) >= timeLength && len(parts[n-1]) == hashLength {
		version = Number + "+" + parts[n-1][:7]
	}
	if dirty {
		version += "-dirty"
	}
	return version
}
