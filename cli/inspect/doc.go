// Package inspect implements the commands that report on the tasks of this host without
// changing them: status, history, why, inspect, graph, top, metrics, read, wait and open.
package inspect
