package needs

import (
	"flag"
	"os"
	"testing"
)

// SlowEnv is the variable that makes go test run the slow tests.
const SlowEnv = "DEWAR_TEST_SLOW"

// These flags and variables imply SlowEnv, because they ask for particular tests, and a skip
// would look like a pass.
var (
	slowFlags     = []string{"test.run", "test.bench", "rewrite"}
	slowVariables = []string{SlowEnv, "DEWAR_TEST_MESOS", "DEWAR_SOAK", "DEWAR_LANE"}
)

// Short reports whether slow tests are omitted. It replaces testing.Short, and is also true for
// a plain go test: without DEWAR_TEST_SLOW=1, and without selecting tests, for example with -run.
func Short() bool {
	if testing.Short() {
		return true
	}
	for _, name := range slowFlags {
		if f := flag.Lookup(name); f != nil && f.Value.String() != f.DefValue {
			return false
		}
	}
	for _, name := range slowVariables {
		if os.Getenv(name) != "" {
			return false
		}
	}
	return true
}

// Time skips t if Short is true. It is for tests that take more than about a second, or more than
// a quarter of one in a package that has hundreds of tests.
func Time(t testing.TB) {
	t.Helper()
	if Short() {
		t.Skip(Prefix + "time (set " + SlowEnv + "=1, and omit -short)")
	}
}
