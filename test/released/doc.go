// Package released checks the promise of docs/reference/guarantees.md: a program that follows the
// last release's manual keeps working, unless the changelog has the upgrade step.
//
// The tests in interfaces_test.go and json_test.go compare named things with that release: commands,
// flags and settings, the schema of task files, the meaning of its examples, routes, metrics, the keys
// of --json, and the exports of the public packages. Additions and text for people are ignored. Any
// other change requires a row in the changelog that has the name.
//
// Behavior is compared in two ways:
//
//   - In make check, test/cmd/lanes runs the release's own black-box tests against the tree's programs.
//   - TestSameSurroundings compares the environment, limits and directories that workloads get.
//
// Both fail on any difference that differences.yaml does not declare.
package released
