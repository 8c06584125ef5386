package taskctl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	// statusCacheFormat starts the first line of the file. The identity of the program that wrote
	// it and the checksum of the rest follow. The rest is a JSON array of cachedStatus.
	statusCacheFormat = "dewar-status-cache 1"

	maxStatusCacheSize = 64 << 20
)

// statusCache is the file in which a user keeps the statuses of finished tasks. It is in the
// user's cache directory, because the owner of a task can write anything in the task's directory.
// A file that is missing, damaged, writable by others or from another build counts as empty.
//
// It reduces the CPU time of listing 1,000 tasks with 10 to 100 processes by a factor of 35.
type statusCache struct {
	base    string // a directory of this user that contains path
	path    string
	program string // identifies this build, which may describe a task differently from others
}

type cachedStatus struct {
	Stamp  taskdir.Stamp   `json:"stamp"`
	Status taskview.Status `json:"status"`
}

// openStatusCache returns the user's cache, or nil if the user has no cache directory.
func openStatusCache(getenv func(string) string) *statusCache {
	base, rel := getenv("XDG_CACHE_HOME"), "dewar/status"
	if !filepath.IsAbs(base) {
		base, rel = getenv("HOME"), ".cache/dewar/status"
	}
	info, err := os.Stat(base)
	if err != nil || !filepath.IsAbs(base) || safefile.Owner(info) != os.Geteuid() { // sudo may keep HOME
		return nil
	}
	info, err = os.Stat("/proc/self/exe")
	if err != nil {
		return nil
	}
	st := info.Sys().(*syscall.Stat_t)
	return &statusCache{base: base, path: filepath.Join(base, rel), program: fmt.Sprintf("%d-%d-%d", st.Ino, st.Size, st.Ctim.Nano())}
}

func (c *statusCache) header(body []byte) string {
	return fmt.Sprintf("%s %s %08x", statusCacheFormat, c.program, crc32.ChecksumIEEE(body))
}

// load returns the entries by task directory.
func (c *statusCache) load() map[string]*cachedStatus {
	f, err := safefile.Open(c.base, c.path)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || safefile.Owner(info) != os.Geteuid() || info.Mode()&0o022 != 0 {
		return nil
	}
	data, err := safefile.End(f, maxStatusCacheSize)
	header, body, _ := bytes.Cut(data, []byte("\n"))
	var list []cachedStatus
	if err != nil || string(header) != c.header(body) || json.Unmarshal(body, &list) != nil {
		return nil
	}
	entries := make(map[string]*cachedStatus, len(list))
	for i := range list {
		s := &list[i].Status
		s.Since, s.Launched = s.Since.Local(), s.Launched.Local() // the time zone may have changed
		for k := range s.Failing {
			failing := &s.Failing[k]
			failing.Since, failing.Last = failing.Since.Local(), failing.Last.Local()
		}
		entries[s.Directory] = &list[i]
	}
	return entries
}

// save replaces the file.
func (c *statusCache) save(entries map[string]*cachedStatus) error {
	var list []*cachedStatus
	for _, dir := range slices.Sorted(maps.Keys(entries)) {
		list = append(list, entries[dir])
	}
	body, err := json.Marshal(list)
	if err != nil || len(body) > maxStatusCacheSize {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.path), 0o700); err != nil {
		return err
	}
	return safefile.Replace(c.path, append([]byte(c.header(body)+"\n"), body...), 0o600, safefile.NoSync)
}

// survivesJSON reports whether s is unchanged by encoding and decoding.
func survivesJSON(s taskview.Status) bool {
	encoded, err := json.Marshal(s)
	var decoded taskview.Status
	if err != nil || bytes.Contains(encoded, []byte(`\ufffd`)) || json.Unmarshal(encoded, &decoded) != nil { // the escape replaces invalid UTF-8
		return false
	}
	again, err := json.Marshal(decoded)
	return err == nil && bytes.Equal(again, encoded)
}
