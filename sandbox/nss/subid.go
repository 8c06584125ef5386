package nss

import (
	"fmt"
	"strings"
)

// SubordinateIDs returns a user's ranges of subordinate IDs from a directory, each as its first ID
// and its size; kind is "uid" or "gid". ok is false if the host keeps them in /etc/subuid and
// /etc/subgid.
func SubordinateIDs(kind, name string) (ranges [][2]int, ok bool, err error) {
	if len(directories("subid")) == 0 {
		return nil, false, nil
	}
	args := []string{name}
	if kind == "gid" {
		args = []string{"-g", name}
	}
	out, err := run("getsubids", args...)
	if err != nil {
		return nil, true, fmt.Errorf("look up the subordinate IDs of user %s with getsubids: %w", name, err)
	}
	for line := range strings.Lines(out) { // "0: anna 100000 65536"
		fields := strings.Fields(line)
		var r [2]int
		if _, err := fmt.Sscan(strings.Join(fields[max(0, len(fields)-2):], " "), &r[0], &r[1]); err == nil {
			ranges = append(ranges, r)
		}
	}
	return ranges, true, nil
}
