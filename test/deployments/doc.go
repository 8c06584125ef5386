// Package deployments judges --atomic by one table of ordinary releases, healthy and broken.
//
// Each row is deployed as a first release and as a replacement, on a host and on "dewar local".
// The test asserts the exit status, and which version does work afterward, by the workload's own
// account.
//
// The rows of changes_test.go and occupied_test.go are only deployed on a host. A workload that the
// verdict misjudges gets a row named "limit". To run one row:
//
//	go test ./test/deployments -run 'Releases/host/batch_task$'
package deployments
