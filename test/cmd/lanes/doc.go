// Command lanes runs the module's tests in several environments, called lanes: as root, as an
// ordinary user, with only one cgroup version visible, and in guests with other kernels. It
// fails if a test fails or runs in no lane.
//
//	go run ./test/cmd/lanes [-short|-ci] [-part NAME] [-race=false] [-once] [-timeout 20m] [-guest 40m] [-run RE] [-lanes v2,v1] [packages]
//
// It prints what go test would print, then each lane's results and times, then each test that was
// skipped in every lane, with the reasons.
//
//	lanes ──▶ go test -json …                             root, with and without -race
//	   ├────▶ go test -json -exec "lanes as-user …" …     the user lane
//	   │           └─▶ lanes as-user ─ setuid, execve ─▶ the test binary
//	   ├────▶ go test -json …                             the last release's tests, in its source
//	   ├────▶ go test -json -exec "newgroups -view …" …   a lane for each view
//	   ├────▶ vm -c v2 … lanes in-guest …                 a lane for each guest
//	   │           └─▶ test2json ─▶ lanes in-cgroup ─ execve ─▶ each test binary
//	   └────▶ go test -json …                             tests that boot their own guests
//
// # Lanes
//
//	root                    all packages with the race detector, except NoRace and Alone ones
//	programs                the packages that run without it
//	alone                   the Alone packages, when the other lanes have finished
//	user                    packages that use the programs or call needs.User, as nobody
//	released                the last release's tests, against the tree's programs
//	view-v1, view-v2        selected tests in a mount namespace that shows one cgroup version of a hybrid host
//	v2, user-v2             selected tests in a guest with cgroup v2, as root and with delegation
//	v1, hybrid              guests with those cgroups; unless they are requested, a hybrid host runs only
//	                        the tests that call needs.InV1Guest
//	systemd, user-systemd   guests with systemd
//	install                 the packages in a guest, a cluster in a guest that shuts down, and TestLogin
//	fallback                the tests that all other lanes have skipped; -lanes cannot select it
//
// Some tests require loop devices, and a TMPDIR on ext4 without project quotas. Images, kernels and
// disks are cached in dewar-* in the user's cache directory.
//
// # Selection
//
// Tests declare what they need by calling package needs, and declarations.go reads those calls
// from the source. Only test/released names packages, for its own lane. With -short, lanes runs
// the short unit tests and the quick tests or smoke tests of the integration packages, and
// prints how many tests it has omitted in each top-level directory.
//
// With -ci, it omits some lanes and what is declared as FullCheck, narrows the user lane (ci.go), and
// uses the race detector only for packages with goroutines (concurrency.go). It prints what it has left
// to make check. -part selects one of the sets of packages into which make ci can be divided (parts.go).
//
// # Users
//
// When root starts it, the user lane runs as nobody (or DEWAR_LANE_USER), with its own HOME,
// TMPDIR and XDG directories. That user cannot read root's module and build caches, and often
// not the work tree. The programs are therefore built beforehand and passed in DEWAR_BIN, and
// an unreadable work tree is copied. The lane omits unit test packages that do not call needs.User.
//
// When an ordinary user starts it, only the user lane runs. Skipped tests are listed, and fail the
// run only if needs.Missing has skipped them.
//
// # Guests
//
// Guests are emulated and have no race detector, so their tests need generous deadlines.
//
// One guest is booted for all test binaries of a lane. On cgroup v2 each binary is alone in a
// cgroup that has every controller, like a systemd service with Delegate=yes. If guests cannot
// be booted, the tests that need one are listed, and fail the run only with
// DEWAR_TEST_STRICT=1.
//
// Tests that every lane has skipped get a last chance in the fallback lane, a guest with hybrid
// cgroups. That is where a host with only cgroup v2 runs those that require v1. On such a host,
// make check has run only in parts, in a guest.
//
// # Failures
//
// A data race, a panic, a timeout, a build error or a leaked process always fails the run, and
// is never retried. So does a data race in a child process of a test that passes.
//
// Other failed tests are rerun once, after all lanes have finished. A test that passes then
// still fails the run, unless it is listed with a reason in test/flaky.txt. With -once nothing
// is rerun.
//
// A test of the last release may fail if test/released/differences.yaml declares that, or if it
// passes on the rerun.
package main
