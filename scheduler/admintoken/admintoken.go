package admintoken

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/procnet"
	"github.com/dewarhq/dewar/internal/safefile"
)

// DefaultDir is the state directory of a scheduler with the packaged settings.
const DefaultDir = "/var/lib/dewar/scheduler"

// tokenPattern matches the tokens that Ensure generates.
var tokenPattern = regexp.MustCompile(`^dewar-[A-Z2-7]{26,}$`)

// Path returns the path of the token's file in a state directory.
func Path(dir string) string { return filepath.Join(dir, "admin-token") }

// Ensure returns the token in dir. It generates a new one if the file is missing or damaged, or
// if another user may have read it. The token is valid even if the error says that it was not saved.
func Ensure(dir string) (string, error) {
	if token, owner := read(dir); token != "" && owner == os.Geteuid() {
		return token, nil
	}
	token := "dewar-" + rand.Text()
	if err := safefile.Replace(Path(dir), []byte(token+"\n"), 0o600, safefile.Sync); err != nil {
		return token, fmt.Errorf("save the admin token: %w", err)
	}
	return token, nil
}

// Find returns the token in dir for a request to address (host:port). It returns "" unless the
// caller can read the file, and the file's owner listens on that loopback address. Any user can
// listen on the port of a stopped scheduler, and must not receive its token.
func Find(dir, address string) string {
	targets := loopbackTargets(address)
	if len(targets) == 0 {
		return ""
	}
	token, owner := read(dir)
	if token == "" || !isServedBy(owner, targets) {
		return ""
	}
	return token
}

// read returns the token and the owner of its file, or "" unless that is intact and private.
func read(dir string) (token string, owner int) {
	file, err := safefile.Open(dir, Path(dir))
	if err != nil {
		return "", 0
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Mode().Perm()&0o077 != 0 {
		return "", 0
	}
	data, err := safefile.ReadAllLimited(file, safefile.MaxConfigSize)
	token = strings.TrimSpace(string(data))
	if err != nil || !tokenPattern.MatchString(token) {
		return "", 0
	}
	return token, safefile.Owner(info)
}

// loopbackTargets returns the addresses that a connection to address may reach, or nil if it may
// leave this host.
func loopbackTargets(address string) []netip.AddrPort {
	if host, digits, err := net.SplitHostPort(address); err == nil && host == "localhost" {
		port, err := strconv.ParseUint(digits, 10, 16)
		if err != nil {
			return nil
		}
		return []netip.AddrPort{
			netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port)),
			netip.AddrPortFrom(netip.IPv6Loopback(), uint16(port)),
		}
	}
	target, err := netip.ParseAddrPort(address)
	if err != nil || !target.Addr().IsLoopback() {
		return nil
	}
	return []netip.AddrPort{target}
}

// isServedBy reports whether uid listens on one of targets, and no other user on any of them.
// The targets have the same port.
func isServedBy(uid int, targets []netip.AddrPort) bool {
	listeners, err := procnet.Listeners()
	if err != nil {
		return false
	}
	served := false
	for _, l := range listeners {
		ip := l.Address.Addr().Unmap()
		isTarget := slices.Contains(targets, netip.AddrPortFrom(ip, l.Address.Port()))
		isWildcard := ip.IsUnspecified() && l.Address.Port() == targets[0].Port()
		if (isTarget || isWildcard) && l.UID != uid {
			return false
		}
		served = served || isTarget
	}
	return served
}
