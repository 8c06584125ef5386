// Package keyed limits concurrency separately for each key, such as a token or a job role, so that
// one of them cannot use up what the others need.
//
// The package imports only the standard library.
package keyed
