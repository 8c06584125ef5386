package launch

import (
	"slices"
	"strings"
)

// ownVariables are the variables that Dewar's programs, their libraries and the Go runtime read,
// besides those that start with DEWAR_.
var ownVariables = []string{
	"PATH", "HOME", "USER", "LANG", "TZ", "TMPDIR", "LD_LIBRARY_PATH",
	"XDG_RUNTIME_DIR", "XDG_STATE_HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "DBUS_SESSION_BUS_ADDRESS", "DBUS_SYSTEM_BUS_ADDRESS",
	"HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "http_proxy", "https_proxy", "no_proxy",
	"SSL_CERT_FILE", "SSL_CERT_DIR", "DOCKER_CONFIG", "REGISTRY_AUTH_FILE",
	"GOMAXPROCS", "GOGC", "GOMEMLIMIT", "GODEBUG", "GOTRACEBACK", "GORACE", "GOCOVERDIR", "ZONEINFO",
}

// DetachedEnv returns the part of env that a process needs to manage a task after its caller has
// gone. CI runners end a job by killing every process that has inherited one of their variables.
// With --preserve-env, the task's own processes still get all variables, and are killed that way.
func DetachedEnv(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return !strings.HasPrefix(name, "DEWAR_") && !slices.Contains(ownVariables, name)
	})
}
