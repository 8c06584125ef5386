// Package metrics exports the tasks on this host to Prometheus.
//
// It reads the task directories through package taskdir on every scrape, and emits the metrics
// defined in supervisor/metrics for the Prometheus client library to encode. An unreadable task is
// reported as a metric of that task and does not affect the others.
//
// Between scrapes, it keeps the state of each active task and the samples of each finished one.
// Every scrape verifies them against the task directory, unless they are final (taskdir.View.Final).
// So no value is outdated, except the usage of a volume whose walk takes long.
//
// It is a prometheus.Gatherer, not a collector, because a registry copies, checks and sorts each
// series, which adds about 0.13 s of CPU to a scrape of 1,000 tasks.
package metrics
