// Package deployments judges --atomic by one table of ordinary releases, healthy and broken.
//
// Each row is deployed as a first release and as a replacement, on a host and on "dewar local".
// The test asserts the exit status, and which version does work afterward, by the workload's own
// account. The healthy rows also run with the last release of Dewar.
//
// Before you change how a deployment is judged, add the workload that calls for it to
// table_test.go. To run one row:
//
//	go test ./test/deployments -run 'Releases/tree/host/poller$'
package deployments
