// Package healthcheck defines a probe and its result. Its subpackages divide the work:
//
//	socket, command, notify   probe a target
//	watch                     schedules the probes
//	judge                     turns their results into a verdict
//
// A probe that could not be performed is not a failure of its target.
package healthcheck
