package image

import "github.com/dewarhq/dewar/task"

// CopyRequest is the input of "dewar-image copy", which copies a local artifact into the cache.
type CopyRequest struct {
	User    string   `json:"user"`    // the task's user, whose cache receives the copy
	SHA256  string   `json:"sha256"`  // required digest, in lowercase hexadecimal; empty: any
	Limit   int64    `json:"limit"`   // see ArtifactLimit
	Exclude []string `json:"exclude"` // directories to leave out, besides the store

	DigestOnly bool `json:"digest_only"` // the source is read and checked, but nothing is written
}

// CopyResult is the output of "dewar-image copy".
type CopyResult struct {
	SHA256          string `json:"sha256"`           // of the cached file
	DirectoryDigest string `json:"directory_digest"` // see task.Launch.DirectoryDigests; empty for a file
}

// ArtifactLimit returns the maximum size of a task's artifacts in bytes, or 0 if there is none.
func ArtifactLimit(t *task.Task) int64 {
	if t.DiskAction == task.DiskWarn {
		return 0
	}
	return int64(t.Limits().Disk)
}
