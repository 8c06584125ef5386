package packaging_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// needrestart evaluates the file as Perl. It must then ignore the programs that keep
// tasks running, but none of Dewar's others.
func TestNeedrestart(t *testing.T) {
	perl := needs.Program(t, "perl")
	const match = `our %nrconf = (blacklist => []);
eval do { local $/; <STDIN> }; die $@ if $@;
for my $exe (@ARGV) { print "$exe\n" if grep { $exe =~ /$_/ } @{$nrconf{blacklist}} }`
	cmd := exec.Command(perl, "-Mstrict", "-e", match, "/usr/libexec/dewar/dewar-shim", "/usr/libexec/dewar/dewar-shim.dpkg-new",
		"/usr/bin/dewar-executor", "/usr/bin/dewar-observer", "/usr/bin/dewar-scheduler", "/srv/usr/bin/dewar-executor")
	file, err := os.Open("files/agent/etc/needrestart/conf.d/dewar.conf")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cmd.Stdin = file
	out, err := cmd.CombinedOutput()
	const want = "/usr/libexec/dewar/dewar-shim\n/usr/libexec/dewar/dewar-shim.dpkg-new\n/usr/bin/dewar-executor\n"
	if err != nil || string(out) != want {
		t.Errorf("needrestart ignores %q (%v), want %q", out, err, want)
	}
}
