// Package mtls configures mutual TLS between the programs of a cluster, which know each other by
// certificates that one authority has signed.
package mtls
