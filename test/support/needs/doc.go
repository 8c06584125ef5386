// Package needs lets a test declare what it requires, such as root, a program or a cgroup
// version, and in which lanes of test/cmd/lanes it must run.
//
// If a requirement is missing, the test is skipped with a reason that starts with "needs: ". A
// test may be skipped in one lane, but make check fails if it runs in none. Features are
// detected by using them, never by the name or version of a distribution.
//
// test/cmd/lanes also reads the source of each test function. A test that calls Repeat, Smoke,
// User, Systemd, CgroupV2, ProjectQuota or Lane directly, not through a helper, is added to the
// matching lanes.
//
// Environment:
//
//	DEWAR_TEST_SLOW=1     go test also runs the slow tests; see Short
//	DEWAR_TEST_STRICT=1   a missing program fails the test instead of skipping it (CI)
//	DEWAR_TEST_CI=1       set by test/cmd/lanes in make ci; see FullCheck
//	DEWAR_LANE=NAME       set by test/cmd/lanes in guests and in the user and install lanes
package needs
