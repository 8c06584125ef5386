// Package metrics exports the tasks on this host to Prometheus.
//
// It reads the task directories through package taskdir on every scrape, and emits the metrics
// defined in supervisor/metrics for the Prometheus client library to encode. An unreadable task is
// reported as a metric of that task and does not affect the others.
//
// Between scrapes, it keeps the state of each active task and the samples of each finished one.
// Every scrape verifies them against the task directory, so no value is older than the scrape,
// except the usage of a volume whose walk takes long.
package metrics
