package packaging_test

import (
	"debug/elf"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestPackagesBuildForARM64(t *testing.T) {
	needs.Time(t)
	needs.FullCheck(t)
	needs.Root(t) // for mmdebstrap, which unpacks the C libraries
	needs.Go(t)
	for _, program := range []string{"aarch64-linux-gnu-gcc", "dpkg-deb", "mmdebstrap", "pkg-config"} {
		needs.Program(t, program)
	}
	dist := makePackages(t, "..", "arm64")
	shell(t, dist, `for deb in *_arm64.deb; do dpkg-deb --extract "$deb" root; done`)
	for _, program := range []string{
		"bin/dewar", "bin/dewar-executor", "bin/dewar-local", "bin/dewar-observer", "bin/dewar-scheduler",
		"libexec/dewar/dewar-container", "libexec/dewar/dewar-image", "libexec/dewar/dewar-shim",
	} {
		file, err := elf.Open(filepath.Join(dist, "root/usr", program))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if file.Machine != elf.EM_AARCH64 {
			t.Errorf("%s is for %v, want %v", program, file.Machine, elf.EM_AARCH64)
		}
	}
}
