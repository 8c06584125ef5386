// Package mtls loads the certificates with which the daemons of a cluster authenticate each other.
//
// A [Loader] reads its files whenever they are used, so they can be renewed at any time. It keeps
// the last good certificate while a renewal is incomplete or unusable.
package mtls
