package taskdir

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// ReadArtifactDigests returns the sha256 of each artifact as it was installed. It returns nil if the task
// specifies all of them, or its release has not recorded them.
func ReadArtifactDigests(dir task.Dir) []string {
	const maxBytes = 1 << 20
	data, _, err := safefile.Read(string(dir), dir.Digests(), maxBytes)
	if err != nil {
		return nil
	}
	return strings.Fields(string(data))
}

// ShippedDigest returns a sha256, in hexadecimal, that identifies the contents of the task's artifacts,
// files and images. If the task has only one of them, it is the digest of that one. The result is "" if
// it has none, or if the digest of a download is unknown.
func (v *View) ShippedDigest() string {
	if v.Launch == nil {
		return ""
	}
	t := &v.Launch.Task
	var digests []string
	recorded := ReadArtifactDigests(v.Dir)
	for i, a := range t.Artifacts {
		switch {
		case v.Launch.DirectoryDigests[i] != "":
			digests = append(digests, v.Launch.DirectoryDigests[i])
		case a.SHA256 != "":
			digests = append(digests, strings.ToLower(a.SHA256))
		case i < len(recorded):
			digests = append(digests, recorded[i])
		default:
			return ""
		}
	}
	for _, f := range t.Files {
		digests = append(digests, sha256Hex(f.Content))
	}
	for _, name := range t.ImageNames() {
		descriptor := filepath.Base(v.Launch.Images[name].Path) // it is named after the image's ID
		digests = append(digests, strings.TrimSuffix(descriptor, ".json"))
	}
	switch len(digests) {
	case 0:
		return ""
	case 1:
		return digests[0]
	}
	return sha256Hex(strings.Join(digests, "\n"))
}

func sha256Hex(content string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
}
