package nss

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	configFile = "/etc/nsswitch.conf"
	sssdSocket = "/var/lib/sss/pipes/nss"
)

// HasDirectory reports whether users or groups can come from a source other than the local files.
func HasDirectory() bool { return len(directories("passwd", "group", "initgroups")) > 0 }

// directories returns the sources of the databases that are in use, other than the local files.
func directories(databases ...string) (sources []string) {
	config, _ := os.ReadFile(configFile) // without it, libc reads only the files
	for line := range strings.Lines(string(config)) {
		line, _, _ = strings.Cut(line, "#")
		database, list, _ := strings.Cut(line, ":")
		if !slices.Contains(databases, strings.TrimSpace(database)) {
			continue
		}
		for _, source := range parseSources(list) {
			if !slices.Contains(sources, source) && isInUse(source) {
				sources = append(sources, source)
			}
		}
	}
	return sources
}

// parseSources returns the names in a list of sources, without actions such as [NOTFOUND=return].
// An action may contain spaces, and needs none around it.
func parseSources(list string) (names []string) {
	for list != "" {
		before, action, _ := strings.Cut(list, "[")
		names = append(names, strings.Fields(before)...)
		_, list, _ = strings.Cut(action, "]")
	}
	return names
}

// isInUse reports whether a source may have entries that the local files lack. Distributions list
// sss and systemd on every host, whether or not they are configured.
func isInUse(source string) bool {
	switch source {
	case "files":
		return false
	case "compat": // the local files, in which a line that starts with "+" includes entries from NIS
		return slices.ContainsFunc([]string{"/etc/passwd", "/etc/group"}, func(path string) bool {
			content, _ := os.ReadFile(path) // a missing file includes nothing
			return strings.Contains("\n"+string(content), "\n+")
		})
	case "sss":
		return anyExists("/etc/sssd/sssd.conf", "/etc/sssd/conf.d/*.conf", sssdSocket)
	case "systemd": // see nss-systemd(8); of systemd's own services, only homed has accounts
		const serviceDir = "/run/systemd/userdb/"
		services, _ := filepath.Glob(serviceDir + "*")
		hasAccounts := func(path string) bool {
			return !strings.HasPrefix(path, serviceDir+"io.systemd.") || strings.HasSuffix(path, ".Home")
		}
		return slices.ContainsFunc(services, hasAccounts) ||
			anyExists("/etc/userdb/*", "/run/userdb/*", "/run/host/userdb/*", "/usr/local/lib/userdb/*", "/usr/lib/userdb/*")
	}
	return true
}

func anyExists(patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		return len(matches) > 0
	})
}

// findUnavailable returns the directories of a database that cannot be searched.
func findUnavailable(database string) []string {
	return slices.DeleteFunc(directories(database), func(source string) bool { return isAvailable(database, source) })
}

// isAvailable reports whether a source responds. getent exits with the same status for a missing
// entry and for an outage. So it is asked for root, and told to continue with the local files,
// which have root, unless the source has responded that it does not.
func isAvailable(database, source string) bool {
	if source == "sss" { // some builds of its module report a stopped daemon as a missing entry
		conn, err := net.DialTimeout("unix", sssdSocket, commandTimeout)
		if err != nil {
			return false
		}
		conn.Close()
	}
	_, err := run("getent", "-s", source+" [NOTFOUND=return] files", database, "root")
	if err != nil {
		return errors.Is(err, ErrNotFound)
	}
	_, err = run("getent", "-s", source, database, "root") // the source may have root itself
	return err == nil
}
