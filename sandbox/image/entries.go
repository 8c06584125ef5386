//go:build linux

package image

import (
	"crypto/sha256"
	"path"
	"strings"
)

// The store may share its directory with other files, so Dewar lists and removes only entries whose
// names it could have generated. These are their lengths in hexadecimal digits. The agent package's
// postrm script has the same rules.
const (
	digestLen    = 2 * sha256.Size // images and artifacts
	layerNameLen = 24              // the names of up to 127 layers must fit in the 4095 bytes of mount(2) options
	mapNameLen   = 24              // directories in owned/
)

// hexPattern returns a glob pattern for n lowercase hexadecimal digits.
func hexPattern(n int) string { return strings.Repeat("[0-9a-f]", n) }

// isHex reports whether name consists of n lowercase hexadecimal digits.
func isHex(name string, n int) bool {
	matches, _ := path.Match(hexPattern(n), name) // the pattern is valid
	return matches
}

// isLayerName reports whether name identifies a complete or partial layer.
func isLayerName(name string) bool {
	name = strings.TrimSuffix(name, partialSuffix)
	name = strings.TrimSuffix(name, flattenedSuffix)
	return isHex(name, layerNameLen)
}
