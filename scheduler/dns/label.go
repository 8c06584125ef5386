package dns

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const (
	maxLabelLength = 63
	hashSeparator  = "--"
	hashLength     = 8
)

// Label returns the DNS label for a role, an environment, a job name or a port name.
//
// A name that consists of lowercase letters, digits, dashes and underscores is its own label.
// Any other name is lowercased, its dots become dashes, and "--" and the first eight hexadecimal
// digits of its SHA-256 hash are appended, so that different names have different labels.
func Label(name string) string { return labelWithin(name, maxLabelLength) }

// portLabel returns the first label of the SRV name of a port. The underscore leaves one character
// less for the name.
func portLabel(name string) string { return "_" + labelWithin(name, maxLabelLength-1) }

func labelWithin(name string, maxLength int) string {
	if len(name) <= maxLength && strings.Map(labelRune, name) == name && !isHashed(name) {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	prefix := strings.Map(labelRune, strings.ToLower(name))
	prefix = prefix[:min(len(prefix), maxLength-len(hashSeparator)-hashLength)]
	return prefix + hashSeparator + hex.EncodeToString(sum[:hashLength/2])
}

func labelRune(r rune) rune {
	if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' || r == '_' {
		return r
	}
	return '-'
}

// isHashed reports whether a label ends like one that includes a hash. Such a name is converted
// too, so that it cannot collide with a converted one.
func isHashed(label string) bool {
	head, hash := label[:max(0, len(label)-hashLength)], label[max(0, len(label)-hashLength):]
	return strings.HasSuffix(head, hashSeparator) && strings.Trim(hash, "0123456789abcdef") == ""
}
