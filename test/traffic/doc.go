// Package traffic sends requests through examples/shop on a local cluster, and counts those that
// fail during an event, such as an update or a crash. Its test requires that planned events fail
// none, and test/cmd/bench reports the counts for all events. Another test does the same for
// deployments behind HAProxy on one host.
package traffic
