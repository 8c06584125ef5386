// Package released checks that whatever was written for a release works in every later one.
// It builds each release from the repository's history and compares it with the current tree:
//
//   - commands and flags, with their defaults (dewar manual)
//   - the schema of task files (dewar schema)
//   - the meaning of the release's examples (dewar inspect --json)
//   - requests and responses of the scheduler's API (openapi.json)
//   - the exported names of the public packages
//
// Additions are allowed, and so are changes to text that is written for people.
//
// Behavior is compared with the last release only, in two ways:
//
//   - test/cmd/lanes runs that release's own black-box tests against the tree's programs. In
//     make ci, it runs only the DistinctTests.
//   - TestSameCommandsOnHost and TestSameCommandsOnCluster give a script and random commands to both
//     versions. They compare the exit statuses, the workloads that run afterward, and the
//     environment and directories that those get.
//
// Both fail on any difference that differences.yaml does not list.
package released
