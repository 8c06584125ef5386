// Package deployments judges --atomic by one table of ordinary releases, healthy and broken.
//
// Each row is deployed as a first release and as a replacement, on a host and on "dewar local".
// The test asserts the exit status, and which version does work afterward, by the workload's own
// account. The healthy rows also run with the last release of Dewar.
//
// The rows of changes_test.go are about the verdict on a host, which compares a release with the
// previous one. That verdict is frozen, so a workload that it misjudges gets a row named "limit",
// and no rule. To run one row:
//
//	go test ./test/deployments -run 'Releases/tree/host/poller$'
package deployments
