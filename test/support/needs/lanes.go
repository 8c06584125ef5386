package needs

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Lanes is a set of additional lanes in which test/cmd/lanes repeats a test.
type Lanes int

const (
	// InViews selects the host with only cgroup v1 visible, and with only cgroup v2. These
	// lanes run at native speed, but v2 has no controllers there and so enforces no limits.
	InViews Lanes = 1 << iota

	// InV2Guest selects the guest that has cgroup v2 with all controllers and project quotas,
	// as root. Guests are emulated and five to twenty times slower than the host.
	InV2Guest

	// InOtherGuests selects the guests with cgroup v1, with hybrid cgroups, and with a v2
	// cgroup that is delegated to an ordinary user.
	InOtherGuests

	// InV1Guest selects the guest with cgroup v1 even on a hybrid host. It is for tests that such a
	// host cannot run itself, such as those that add swap or a disk.
	InV1Guest
)

// Repeat declares that t depends on the cgroup version or the kernel, and must also run in
// the given lanes. It does nothing at run time: test/cmd/lanes finds the call in the source, so
// it must appear in the test function itself.
func Repeat(t testing.TB, lanes Lanes) {}

// Smoke declares that t covers a main path, so that make test runs it even in an integration
// package. If subtests are named, only those run. Like Repeat, it must appear in the test
// function itself, and its arguments must be literals.
func Smoke(t testing.TB, subtests ...string) {
	smokeTests.Store(t.Name(), subtests)
}

// smokeTests maps the names of the tests that have called Smoke to the subtests that they named.
var smokeTests sync.Map

// QuickTests declares that make test runs every test of an integration package, except those
// that call Time. TestMain must call it.
func QuickTests() { quickTests = true }

// quickTests records a call of QuickTests.
var quickTests bool

// Programs declares that t runs Dewar's programs. It is like Time, unless Smoke has selected t
// or TestMain has called QuickTests.
func Programs(t testing.TB) {
	t.Helper()
	if !quickTests && !isSmoke(t.Name()) {
		Time(t)
	}
}

// isSmoke reports whether a call of Smoke has selected the named test or subtest.
func isSmoke(name string) bool {
	path := strings.Split(name, "/")
	value, ok := smokeTests.Load(path[0])
	if !ok {
		return false
	}
	subtests := value.([]string)
	return len(path) == 1 || len(subtests) == 0 || slices.Contains(subtests, path[1])
}

// AnyUser declares that t behaves the same for every user. It skips t in the lanes that
// repeat root's tests as an ordinary user, also in guests. That is worthwhile for slow tests.
func AnyUser(t testing.TB) {
	t.Helper()
	if strings.HasPrefix(os.Getenv("DEWAR_LANE"), "user") {
		t.Skip(Prefix + "no second run as an ordinary user")
	}
}

// CIEnv is set to 1 in the lanes of make ci.
const CIEnv = "DEWAR_TEST_CI"

// ReasonFullCheck is the skip reason of the tests that make ci leaves to make check.
const ReasonFullCheck = Prefix + "make check"

// FullCheck skips t in make ci. It is for expensive tests of what rarely breaks.
func FullCheck(t testing.TB) {
	t.Helper()
	if InCI() {
		t.Skip(ReasonFullCheck)
	}
}

// FullCheckIn is like FullCheck, but only for the repetition of t in the named guest or user lane.
func FullCheckIn(t testing.TB, lane string) {
	t.Helper()
	if os.Getenv("DEWAR_LANE") == lane {
		FullCheck(t)
	}
}

// InCI reports whether the tests run in make ci, which may repeat less than make check.
func InCI() bool { return os.Getenv(CIEnv) == "1" }

// Package declares properties of all tests of a package. test/cmd/lanes finds it in any test file:
//
//	var _ = needs.Package{AnyUser: true}
type Package struct {
	// Repeat is like calling Repeat in every test.
	Repeat Lanes

	// AnyUser omits an integration package from the user lane, unless it calls User.
	AnyUser bool

	// Integration limits make test to the tests that call Smoke, unless TestMain calls
	// QuickTests. Using the programs of test/support/programs implies it.
	Integration bool

	// FullCheck is like calling FullCheck in every test. make ci does not even compile them.
	FullCheck bool

	// NoRace runs the package without the race detector. It is for slow packages whose code
	// has no concurrency or runs in other processes.
	NoRace bool

	// Alone runs the package after all others, without the race detector. It is for tests whose
	// tasks must keep up with a load: their cgroups get little CPU while compilers and guests run.
	Alone bool
}
