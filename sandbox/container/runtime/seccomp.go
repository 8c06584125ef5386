//go:build linux && cgo && seccomp

package runtime

import (
	"github.com/moby/profiles/seccomp"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runc/libcontainer/specconv"
	"github.com/opencontainers/runtime-spec/specs-go"
)

// defaultFilter returns the profile that container engines share, for a process with
// these capabilities.
//
// libseccomp compiles it, although elastic/go-seccomp-bpf needs no C. That library handles one
// architecture at a time, which leaves 32-bit calls uncovered. Its filter could also be loaded only
// after libcontainer has dropped capabilities, which is too late without no_new_privs.
func defaultFilter(capabilities []string) (*configs.Seccomp, error) {
	filter, err := seccomp.GetDefaultProfile(&specs.Spec{
		Process: &specs.Process{Capabilities: &specs.LinuxCapabilities{Bounding: capabilities}},
	})
	if err != nil {
		return nil, err
	}
	return specconv.SetupSeccomp(filter)
}
